/** How this agent serves DNS. */
import { isIP } from 'node:net'
import { formatAddress, isAnyAddress, parseAddress, type Address } from '../base/address.ts'
import { formatDurationMs, parseDurationMs } from '../base/duration.ts'
import { withoutTrailing } from '../base/text-end.ts'
import { readWords, warnOfEmptyParts } from './addresses.ts'
import { oneOf } from './converters.ts'
import { hostsIn, optionalPort, translateWanAddrs } from './listeners.ts'
import { listenersFor, namespaceListenersSetting } from './namespace-listeners.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'

const address = setting('addresses.dns', {
  kind: 'text',
  defaultMeans: 'client_addr',
  help: 'Addresses to serve DNS on',
  example: '"10.0.0.4"',
})
const hosts = rule({ address }, (_, resolver) => hostsIn(address, 'DNS', resolver))

/** Undefined: DNS is disabled. */
const port = setting('ports.dns', {
  kind: 'number',
  default: 8600,
  ...optionalPort,
  flag: 'dns-port',
  value: 'PORT',
  help: 'Port for DNS, TCP and UDP; -1 disables it',
  example: '53',
  convert: (number) => (number > 0 ? number : undefined),
  debug: (number) => ({ DNSPort: number ?? -1 }),
})

const defaultDomain = 'consul'

/** Lower case, without leading or trailing dots. */
export const domain = setting('domain', {
  kind: 'text',
  default: defaultDomain,
  flag: 'domain',
  value: 'DOMAIN',
  help: 'Domain of all names',
  example: '"internal"',
  convert: (text, resolver, key) => domainName(text, resolver, key) ?? defaultDomain,
  debug: (name) => ({ DNSDomain: `${name}.` }),
})

/** The most records that an answer over UDP without EDNS can have. */
const udpAnswersMax = 8

/** TTLs and SOA times are in whole seconds. */
export const dnsSettings = {
  hosts,
  port,
  domain,
  altDomain: setting('alt_domain', {
    kind: 'text',
    flag: 'alt-domain',
    value: 'DOMAIN',
    help: 'A second domain for the same names',
    example: '"internal"',
    convert: domainName,
    debug: (name) => ({ DNSAltDomain: name === undefined ? '' : `${name}.` }),
  }),
  recursors: setting('recursors', {
    kind: 'list',
    flag: 'recursor',
    value: 'ADDRESS',
    help: 'Name server for names outside the domain; can be repeated',
    example: '["10.0.0.2"]',
    reloads: true,
    convert: recursors,
    debug: (all) => ({ DNSRecursors: all.map(formatAddress) }),
  }),
  nodeTtl: setting('dns_config.node_ttl', {
    kind: 'duration',
    default: '0s',
    help: 'TTL of answers about nodes',
    example: '"30s"',
    reloads: true,
    convert: toSeconds,
    debug: (ttl) => ({ DNSNodeTTL: formatSeconds(ttl) }),
  }),
  serviceTtl: setting('dns_config.service_ttl', {
    kind: 'pairs',
    defaultMeans: '0s',
    help: 'TTL of answers about services, by name: web, web* or *',
    example: '{ web = "1s", "*" = "5s" }',
    reloads: true,
    convert: serviceTtl,
    debug: (all) => ({
      DNSServiceTTL: Object.fromEntries(Object.entries(all).map(([name, ttl]) => [name, formatSeconds(ttl)])),
    }),
  }),
  soa: {
    refresh: setting('dns_config.soa.refresh', {
      kind: 'number',
      default: 3600,
      min: 0,
      help: 'Refresh time in the SOA record, in seconds',
      example: '1800',
      reloads: true,
      debug: 'DNSSOA.Refresh',
    }),
    retry: setting('dns_config.soa.retry', {
      kind: 'number',
      default: 600,
      min: 0,
      help: 'Retry time in the SOA record, in seconds',
      example: '300',
      reloads: true,
      debug: 'DNSSOA.Retry',
    }),
    expire: setting('dns_config.soa.expire', {
      kind: 'number',
      default: 86400,
      min: 0,
      help: 'Expiry time in the SOA record, in seconds',
      example: '43200',
      reloads: true,
      debug: 'DNSSOA.Expire',
    }),
    minTtl: setting('dns_config.soa.min_ttl', {
      kind: 'number',
      default: 0,
      min: 0,
      help: 'How long resolvers may cache that a name does not exist, in seconds',
      example: '5',
      reloads: true,
      debug: 'DNSSOA.Minttl',
    }),
  },
  onlyPassing: setting('dns_config.only_passing', {
    kind: 'boolean',
    help: 'Return only instances whose checks pass, none with a warning',
    reloads: true,
    debug: 'DNSOnlyPassing',
  }),
  aRecordLimit: setting('dns_config.a_record_limit', {
    kind: 'number',
    default: 0,
    defaultMeans: 'no limit',
    min: 0,
    help: 'Maximum number of addresses in an answer',
    example: '8',
    reloads: true,
    debug: 'DNSARecordLimit',
  }),
  udpAnswerLimit: setting('dns_config.udp_answer_limit', {
    kind: 'number',
    default: 3,
    min: 0,
    help: 'Maximum number of records over UDP for clients without EDNS, up to 8',
    example: '8',
    reloads: true,
    convert: (count) => Math.min(count, udpAnswersMax),
    debug: 'DNSUDPAnswerLimit',
  }),
  enableTruncate: setting('dns_config.enable_truncate', {
    kind: 'boolean',
    help: 'Set the truncated flag on incomplete answers, so that resolvers retry over TCP',
    reloads: true,
    debug: 'DNSEnableTruncate',
  }),
  disableCompression: setting('dns_config.disable_compression', {
    kind: 'boolean',
    help: 'Do not compress names in answers',
    reloads: true,
    debug: 'DNSDisableCompression',
  }),
  additionalMeta: setting('dns_config.enable_additional_node_meta_txt', {
    kind: 'boolean',
    default: true,
    help: 'Add the metadata of nodes to answers as TXT records',
    reloads: true,
    debug: 'DNSNodeMetaTXT',
  }),
  allowStale: setting('dns_config.allow_stale', {
    kind: 'boolean',
    default: true,
    help: 'Answer from any server, not only from the leader',
    reloads: true,
    debug: 'DNSAllowStale',
  }),
  maxStaleMs: setting('dns_config.max_stale', {
    kind: 'duration',
    default: '87600h',
    help: 'Maximum age of an answer when no server is reachable',
    example: '"10m"',
    reloads: true,
    debug: 'DNSMaxStale',
  }),
  translateWanAddrs,
  recursorStrategy: setting('dns_config.recursor_strategy', {
    kind: 'text',
    default: 'sequential',
    help: 'Order in which recursors are tried: sequential or random',
    example: '"random"',
    reloads: true,
    convert: oneOf(['sequential', 'random']),
    debug: 'DNSRecursorStrategy',
  }),
  recursorTimeoutMs: setting('dns_config.recursor_timeout', {
    kind: 'duration',
    default: '2s',
    help: 'Timeout of a query to a recursor',
    example: '"1s"',
    reloads: true,
    debug: 'DNSRecursorTimeout',
  }),
}

export type DnsConfig = Resolved<typeof dnsSettings>

function toSeconds(ms: number): number {
  return Math.max(0, Math.floor(ms / 1_000))
}

const formatSeconds = (count: number): string => formatDurationMs(count * 1_000)

function domainName(text: string | undefined, { problems }: Resolver, key: string): string | undefined {
  const name = withoutTrailing((text ?? '').toLowerCase(), '.').replace(/^\.+/, '')
  if (name === '') return undefined
  if (!/^(?=.{1,200}$)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/.test(name)) {
    problems.push(`${key}: "${name}" is not a valid domain; use one such as consul or consul.example.com`)
  }
  return name
}

function serviceTtl(
  given: Readonly<Record<string, string>>,
  { problems }: Resolver,
): Readonly<Record<string, number>> {
  return Object.fromEntries(
    Object.entries(given).map(([service, text]) => {
      const ms = parseDurationMs(text)
      if (ms === undefined || ms < 0) {
        problems.push(`dns_config.service_ttl: ${service} = "${text}": expected a duration such as 10s or 5m`)
      }
      return [service, toSeconds(ms ?? 0)]
    }),
  )
}

function recursors(texts: readonly string[], resolver: Resolver): readonly Address[] {
  const { host, problems, warnings } = resolver
  const own = resolver.get({ port, hosts })
  const found = texts.flatMap((text) => {
    const found = readWords(text, host)
    if ('problem' in found) {
      problems.push(`recursors: ${found.problem}`)
      return []
    }
    warnOfEmptyParts(found, resolver, 'recursors')
    return found.words.flatMap((each) => {
      const address = parseAddress(each, 53)
      if (address && isIP(address.host) !== 0) return address
      problems.push(`recursors: "${text}": expected the IP or IP:PORT of a name server`)
      return []
    })
  })
  const places = [
    ...own.hosts.map((each) => ({ host: each, port: own.port })),
    ...listenersFor(resolver.get(namespaceListenersSetting), 'dns'),
  ]
  return found.filter((address) => {
    const isOwn = places.some(
      (each) => each.port === address.port && (each.host === address.host || isAnyAddress(each.host)),
    )
    if (isOwn) warnings.push(`recursors: ${formatAddress(address)} is this agent itself; ignored`)
    return !isOwn
  })
}
