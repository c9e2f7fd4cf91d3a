import type { AgentConfig } from '../../config/config.ts'
import { describeHttp, describeHttps, describeServer } from '../../config/exposure.ts'
import { version } from '../../base/version.ts'
import { formatAddress, isAnyAddress } from '../../base/address.ts'

/** Printed before the log starts. */
export function banner(config: AgentConfig): string {
  const { ports, advertiseHost, advertiseWanHost, dns, wan } = config
  const facts = [
    ['Version', version],
    ['Node ID', config.nodeId],
    ['Node name', config.nodeName],
    ['Datacenter', config.datacenter],
    ['Server', describeRole(config)],
    ['HTTP address', httpAddress(config)],
    ...(config.httpsHosts.length > 0 ? [['HTTPS address', httpsAddress(config)]] : []),
    ...(config.ui ? [['Web UI', pageAddress(config)]] : []),
    ['DNS address', describeDns(dns)],
    ...namespaceFacts(config),
    [
      'Gossip address',
      `${formatAddress({ host: advertiseHost, port: ports.gossipLan })} (${encryptionOf(config)})`,
    ],
    ...(config.server ? [['Server port', `${ports.server} (${describeServer(config)})`]] : []),
    ...(wan
      ? [
          [
            'WAN address',
            `${formatAddress({ host: advertiseWanHost, port: wan.port })} (${encryptionOf(config)})`,
          ],
        ]
      : []),
  ]
  const lines = facts.map(([name, value]) => `${String(name).padStart(18)}: ${value}\n`)
  const log = '==> Log data will now stream in as it occurs:'
  return `==> Starting Proconsul agent...\n${lines.join('')}\n${log}\n\n`
}

function namespaceFacts(config: AgentConfig): readonly (readonly string[])[] {
  const { kind, namespace, isTrial } = config.portRule
  const guard = `${isTrial ? 'on trial: ' : ''}the addresses above ${kind === 'fixed' ? `serve only ${namespace}` : 'need a namespace'}`
  const listeners = config.namespaceListeners.map(({ namespace: name, protocol, host, port }) => {
    const note = {
      http: describeHttp(config, [host]),
      https: describeHttps(config, [host]),
      dns: `.${config.dns.domain}`,
    }[protocol]
    return [`${protocol.toUpperCase()} listener`, `${formatAddress({ host, port })} for ${name} (${note})`]
  })
  return [...(kind === 'open' ? [] : [['Namespace guard', guard]]), ...listeners]
}

function httpAddress(config: AgentConfig): string {
  const { clientHosts, ports, http } = config
  const addresses = clientHosts.map((host) => formatAddress({ host, port: ports.http }))
  const all = [...addresses, ...http.sockets.map((file) => `unix://${file}`)].join(', ')
  return addresses.length > 0 ? `${all} (${describeHttp(config)})` : all || 'none'
}

function httpsAddress(config: AgentConfig): string {
  const addresses = config.httpsHosts.map((host) => formatAddress({ host, port: config.ports.https }))
  return `${addresses.join(', ')} (${describeHttps(config)})`
}

function pageAddress({ clientHosts, httpsHosts, ports, http }: AgentConfig): string {
  const [host] = clientHosts
  const [secureHost] = httpsHosts
  // An agent that listens on all addresses can be reached at this one.
  const place = (at: string, port: number): string =>
    formatAddress({ host: isAnyAddress(at) ? '127.0.0.1' : at, port })
  if (host !== undefined) return `http://${place(host, ports.http)}${http.uiPath}`
  return secureHost === undefined ? 'none' : `https://${place(secureHost, ports.https)}${http.uiPath}`
}

function describeDns({ port, hosts, domain }: AgentConfig['dns']): string {
  if (port === undefined) return 'none'
  return `${hosts.map((host) => formatAddress({ host, port })).join(', ')} (.${domain})`
}

function encryptionOf({ gossip, dataDir, isSecured }: AgentConfig): string {
  if (gossip.encryptKey || isSecured) return 'encrypted'
  const mayHaveRing = dataDir !== undefined && gossip.keepKeyring
  return mayHaveRing ? 'not encrypted, unless the data directory has a keyring' : 'not encrypted'
}

function describeRole({ server, dev, bootstrapExpect }: AgentConfig): string {
  if (!server) return 'no, a client'
  if (dev) return 'yes, a single one in memory; no data is saved'
  if (bootstrapExpect === 0) return 'yes, joins an existing cluster'
  return bootstrapExpect === 1
    ? 'yes, can form a cluster alone'
    : `yes, one of ${bootstrapExpect} that form a cluster`
}
