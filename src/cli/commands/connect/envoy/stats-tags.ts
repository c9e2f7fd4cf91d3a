/** The tags of Envoy's statistics. Dashboards depend on Consul's tag names and patterns. */
import type { EnvoyJson } from '../../../../features/mesh/envoy/resource.ts'

const word = '[^.]+'

/**
 * Envoy removes the first group of a pattern from the name of the statistic, and takes the second as the value. A
 * cluster is `[HASH~][SUBSET.]SERVICE.NAMESPACE.[PARTITION.]DATACENTER.TYPE.TRUST-DOMAIN.consul`.
 */
function clusterPattern(tag: string): string {
  const capture = (name: string, pattern = word): string => (name === tag ? `(${pattern})` : pattern)
  const isInternal = tag === 'partition' || tag === 'datacenter'
  const target = capture(
    'target',
    `(?:${capture('custom_hash')}~)?(?:${capture('service_subset')}\\.)?${capture('service')}\\.` +
      `${capture('namespace')}\\.(?:${capture('partition')}\\.)?${capture('datacenter')}`,
  )
  const type = isInternal ? 'internal[^.]*' : capture('routing_type')
  return `(${capture('full_target', `${target}\\.${type}\\.${capture('trust_domain')}`)}\\.consul\\.)`
}

/** A listener is `upstream.SERVICE[.NAMESPACE][.PARTITION].DATACENTER`. */
function upstreamPattern(tag: string): string {
  const capture = (name: string): string => (name === tag ? `(${word})` : word)
  const optional = (name: string): string => `(?:\\.${capture(name)})?`
  const parts = `${capture('service')}${optional('namespace')}${optional('partition')}\\.${capture('datacenter')}`
  return `^(?:tcp|http)\\.upstream\\.(${parts}\\.)`
}

const clusterTags = [
  'custom_hash',
  'service_subset',
  'service',
  'namespace',
  'partition',
  'datacenter',
  'routing_type',
  'trust_domain',
  'target',
  'full_target',
]

interface Origin {
  readonly service: string
  readonly datacenter: string
  /** `NAME=VALUE`, or `NAME` for the value 1. They replace fixed tags with the same name. */
  readonly ownTags: readonly string[]
  readonly omitsDeprecated: boolean
}

export function statsTags({ service, datacenter, ownTags, omitsDeprecated }: Origin): EnvoyJson[] {
  const own = ownTags.map((tag) => {
    const [name = '', ...value] = tag.split('=')
    return [name.toLowerCase(), value.length > 0 ? value.join('=') : '1'] as const
  })
  const fixed = new Map([
    ['local_cluster', service],
    ['consul.source.service', service],
    ['consul.source.namespace', 'default'],
    ['consul.source.partition', 'default'],
    ['consul.source.datacenter', datacenter],
    ...own,
  ])
  const deprecated = omitsDeprecated ? [] : clusterTags.filter((tag) => tag !== 'partition')
  const patterns = [
    ...clusterTags.map((tag) => [`destination.${tag}`, `^cluster\\.(?:passthrough~)?${clusterPattern(tag)}`]),
    ...['service', 'datacenter', 'namespace', 'partition'].map((tag) => [
      `upstream.${tag}`,
      upstreamPattern(tag),
    ]),
    ...deprecated.map((tag) => [tag, `^cluster\\.${clusterPattern(tag)}`]),
  ]
  return [
    ...patterns.map(([name, regex]) => ({ tag_name: `consul.${name}`, regex })),
    ...[...fixed]
      .filter(([, value]) => value !== '')
      .map(([name, value]) => ({ tag_name: name, fixed_value: value })),
  ]
}
