/** How this agent serves DNS. */
import { isIP } from 'node:net'
import { formatAddress, isAnyAddress, parseAddress, type Address } from '../base/net/address.ts'
import { parseDurationMs } from '../base/duration.ts'
import { readWords } from './addresses.ts'
import type { Choices } from './choices.ts'
import type { Host } from './host.ts'

/** TTLs and SOA times are in whole seconds. */
export interface DnsConfig {
  /** Undefined: DNS is disabled. */
  readonly port: number | undefined
  readonly hosts: readonly string[]
  /** Lower case, without leading or trailing dots. */
  readonly domain: string
  /** A second domain with the same names. */
  readonly altDomain: string | undefined
  readonly nodeTtl: number
  /** By name, by prefix (`web*`), or for all (`*`). */
  readonly serviceTtl: Readonly<Record<string, number>>
  readonly soa: {
    readonly refresh: number
    readonly retry: number
    readonly expire: number
    readonly minTtl: number
  }
  readonly onlyPassing: boolean
  /** Maximum number of A and AAAA records in an answer; 0: no limit. */
  readonly aRecordLimit: number
  /** Maximum number of records over UDP without EDNS: at most 8. */
  readonly udpAnswerLimit: number
  readonly enableTruncate: boolean
  readonly disableCompression: boolean
  /** Whether answers carry the metadata of nodes without a query for it. */
  readonly additionalMeta: boolean
  readonly allowStale: boolean
  readonly maxStaleMs: number
  /** Whether names in other datacenters resolve to the addresses tagged `wan`. */
  readonly translateWanAddrs: boolean
  /** Name servers for names outside the domain. */
  readonly recursors: readonly Address[]
  readonly recursorStrategy: 'sequential' | 'random'
  readonly recursorTimeoutMs: number
}

const tenYearsMs = 87_600 * 3_600_000

export function settleDns(choices: Choices, host: Host, hosts: readonly string[]): DnsConfig {
  const port = settlePort(choices)
  return {
    port,
    hosts,
    domain: domainName(choices, 'domain') ?? 'consul',
    altDomain: domainName(choices, 'alt_domain'),
    nodeTtl: seconds(choices.get('dns_config.node_ttl') ?? 0),
    serviceTtl: settleServiceTtl(choices),
    soa: {
      refresh: count(choices, 'dns_config.soa.refresh', 3_600),
      retry: count(choices, 'dns_config.soa.retry', 600),
      expire: count(choices, 'dns_config.soa.expire', 86_400),
      minTtl: count(choices, 'dns_config.soa.min_ttl', 0),
    },
    onlyPassing: choices.get('dns_config.only_passing') ?? false,
    aRecordLimit: count(choices, 'dns_config.a_record_limit', 0),
    udpAnswerLimit: Math.min(count(choices, 'dns_config.udp_answer_limit', 3), 8),
    enableTruncate: choices.get('dns_config.enable_truncate') ?? false,
    disableCompression: choices.get('dns_config.disable_compression') ?? false,
    additionalMeta: choices.get('dns_config.enable_additional_node_meta_txt') ?? true,
    allowStale: choices.get('dns_config.allow_stale') ?? true,
    maxStaleMs: choices.get('dns_config.max_stale') ?? tenYearsMs,
    translateWanAddrs: choices.get('translate_wan_addrs') ?? false,
    recursors: settleRecursors(choices, host, { port, hosts }),
    recursorStrategy: settleStrategy(choices),
    recursorTimeoutMs: choices.get('dns_config.recursor_timeout') ?? 2_000,
  }
}

const seconds = (ms: number): number => Math.max(0, Math.floor(ms / 1_000))

type CountKey =
  | 'dns_config.a_record_limit'
  | 'dns_config.udp_answer_limit'
  | `dns_config.soa.${'refresh' | 'retry' | 'expire' | 'min_ttl'}`

function count(choices: Choices, key: CountKey, usual: number): number {
  const value = choices.get(key) ?? usual
  if (value < 0) choices.problems.push(`${key} cannot be ${value}. Must be greater than or equal to zero`)
  return value
}

/** 0 and -1 disable DNS. */
function settlePort(choices: Choices): number | undefined {
  const port = choices.get('ports.dns') ?? 8_600
  if (port < -1 || port > 65_535)
    choices.problems.push(`ports.dns cannot be ${port}. Must be between -1 and 65535`)
  return port > 0 ? port : undefined
}

function domainName(choices: Choices, key: 'domain' | 'alt_domain'): string | undefined {
  const name = (choices.get(key) ?? '').toLowerCase().replaceAll(/^\.+|\.+$/g, '')
  if (name === '') return undefined
  if (!/^(?=.{1,200}$)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/.test(name)) {
    choices.problems.push(
      `${key}: "${name}" is not a valid domain; use one such as consul or consul.example.com`,
    )
  }
  return name
}

function settleServiceTtl(choices: Choices): Readonly<Record<string, number>> {
  const given = Object.entries(choices.get('dns_config.service_ttl') ?? {})
  return Object.fromEntries(
    given.map(([service, text]) => {
      const ms = parseDurationMs(text)
      if (ms === undefined || ms < 0) {
        choices.problems.push(
          `dns_config.service_ttl: ${service} = "${text}": expected a duration such as 10s or 5m`,
        )
      }
      return [service, seconds(ms ?? 0)]
    }),
  )
}

function settleStrategy(choices: Choices): DnsConfig['recursorStrategy'] {
  const text = choices.get('dns_config.recursor_strategy') || 'sequential'
  if (text === 'sequential' || text === 'random') return text
  choices.problems.push(`dns_config.recursor_strategy: "${text}": expected sequential or random`)
  return 'sequential'
}

function settleRecursors(
  choices: Choices,
  host: Host,
  own: { readonly port: number | undefined; readonly hosts: readonly string[] },
): Address[] {
  const found = (choices.get('recursors') ?? []).flatMap((text) => {
    const found = readWords(text, host)
    if ('problem' in found) {
      choices.problems.push(`recursors: ${found.problem}`)
      return []
    }
    return found.words.flatMap((each) => {
      const address = parseAddress(each, 53)
      if (address && isIP(address.host) !== 0) return address
      choices.problems.push(`recursors: "${text}": expected the IP or IP:PORT of a name server`)
      return []
    })
  })
  return found.filter((address) => {
    const isOwn =
      address.port === own.port && own.hosts.some((each) => each === address.host || isAnyAddress(each))
    if (isOwn) choices.warnings.push(`recursors: ${formatAddress(address)} is this agent itself; ignored`)
    return !isOwn
  })
}
