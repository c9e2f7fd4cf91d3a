/** Resolves all fields of the configuration, and checks the rules that concern several sections. */
import { formatAddress } from '../base/address.ts'
import { hostReadingsKey, schemaKey, type AgentConfig } from './config.ts'
import { dangersOf } from './exposure.ts'
import { asksNothing } from './foreign-settings.ts'
import type { Resolver } from './resolver.ts'
import { checkTls } from './tls.ts'

/** Adds problems and warnings to `resolver`. The result is only valid if there are no problems. */
export function resolveConfig(resolver: Resolver): AgentConfig {
  const { schema } = resolver.choices
  const fields = { ...resolver.get(schema.fields), [schemaKey]: schema } as AgentConfig
  const config = { ...fields, [hostReadingsKey]: resolver.hostReadings }
  checkTls(resolver, config)
  checkPorts(resolver, config)
  warnOfOtherRole(resolver, config)
  warnOfContradictions(resolver)
  resolver.warnings.push(...dangersOf(config))
  return config
}

function warnOfOtherRole({ choices, warnings }: Resolver, { server }: AgentConfig): void {
  const [other, agent] = server ? ['clients', 'server'] : ['servers', 'client agent']
  for (const [{ key, entry }, value] of choices.given) {
    if (entry.only === other && !asksNothing(value))
      warnings.push(`${key} is for ${other} and has no effect on a ${agent}; remove it`)
  }
}

/** These older names are settings of their own, because each also enables something. */
const enablingNames = [
  ['acl_datacenter', 'primary_datacenter'],
  ['acl_replication_token', 'acl.tokens.replication'],
] as const

/** If files set both the old and the new name, Consul does not always pick the same one as we do. */
function warnOfContradictions({ choices, warnings }: Resolver): void {
  for (const [older, key] of [...choices.schema.olderNames, ...enablingNames]) {
    const one = choices.writtenAs(older)
    const other = choices.writtenAs(key)
    if (one === undefined || other === undefined || typeof one === 'object' || one === other) continue
    warnings.push(
      `${older} is an older name of ${key}, but their values differ and only one is used; set them to the same value`,
    )
  }
}

/** Detects two listeners on the same address here, where the message can name both. */
function checkPorts({ problems }: Resolver, config: AgentConfig): void {
  const { ports, bindHost, gossipHost, clientHosts, httpsHosts, dns, wan } = config
  const taken = new Map<string, string>()
  const { port: dnsPort } = dns
  const listeners: [what: string, host: string, port: number][] = [
    ...(dnsPort === undefined
      ? []
      : dns.hosts.map((host): [string, string, number] => ['DNS', host, dnsPort])),
    ['RPC', bindHost, ports.server],
    ['Serf LAN', gossipHost, ports.gossipLan],
    ...(wan ? [['Serf WAN', wan.bindHost, wan.port] as [string, string, number]] : []),
    ...clientHosts.map((host): [string, string, number] => ['HTTP', host, ports.http]),
    ...httpsHosts.map((host): [string, string, number] => ['HTTPS', host, ports.https]),
    ...config.namespaceListeners.map(({ namespace, protocol, host, port }): [string, string, number] => [
      `namespace_listeners (${namespace}, ${protocol})`,
      host,
      port,
    ]),
  ]
  for (const [what, host, port] of listeners) {
    const address = formatAddress({ host, port })
    const holder = taken.get(address)
    if (holder) problems.push(`${what} address ${address} already configured for ${holder}`)
    taken.set(address, what)
  }
}
