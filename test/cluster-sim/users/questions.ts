/** What readers ask, and what each answer says about the instances and keys of a run. */
import type { Datacenter } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import type { Health } from '../truth/disruptions.ts'
import { services, type Instance, type Service } from '../truth/instance.ts'
import { keyNames, versionOf, type KeyName } from './keys.ts'
import { tagOf } from './programs.ts'

export const queryName = 'web-anywhere'

/** An answer says that the instance has one of these states. */
export interface InstanceClaim {
  readonly instance: Instance
  readonly states: readonly Health[]
}

export interface KeyClaim {
  readonly key: KeyName
  readonly version: number | 'absent' | 'any'
}

export type Claim = InstanceClaim | KeyClaim

export interface Question<Answer = never> {
  /** A path with its query, or a DNS name. */
  readonly target: string
  /** The cache of a client agent follows it. Of other questions, it only repeats the last answer. */
  readonly isFollowed: boolean
  readonly canBlock: boolean
  /** The answer may come from the second datacenter. */
  readonly crossesWan?: boolean
  claims(run: Run, answer: Answer): Claim[]
}

interface HealthRow {
  readonly Service: { readonly Address: string }
  readonly Checks: readonly { readonly Status: string }[]
}

const offers = (instances: Instance[], addresses: readonly string[]): Claim[] =>
  instances.map((instance) => ({
    instance,
    states: addresses.includes(instance.definition.address) ? ['healthy'] : ['failing', 'absent'],
  }))

const lists = (instances: Instance[], tags: readonly string[]): Claim[] =>
  instances.map((instance) => ({
    instance,
    states: tags.includes(tagOf(instance.definition.address)) ? ['healthy', 'failing'] : ['absent'],
  }))

const addressesOf = (rows: readonly HealthRow[]): string[] => rows.map(({ Service }) => Service.Address)

function healthOf(instances: Instance[], rows: readonly HealthRow[]): Claim[] {
  return instances.map((instance) => {
    const own = rows.filter(({ Service }) => Service.Address === instance.definition.address)
    const isHealthy = own.some(({ Checks }) => Checks.every(({ Status }) => Status !== 'critical'))
    return { instance, states: [own.length === 0 ? 'absent' : isHealthy ? 'healthy' : 'failing'] }
  })
}

/** The query fails over if the primary datacenter has no healthy instance, and skips a datacenter that does not answer. */
function failsOver(run: Run, addresses: readonly string[]): Claim[] {
  const [east, west] = [run.programs.of('east', 'web'), run.programs.of('west', 'web')]
  const isLocal = east.some(({ definition }) => addresses.includes(definition.address))
  const maySkip = addresses.length === 0 && !run.disruptions.hasWan(30_000)
  return offers(isLocal || maySkip ? east : [...east, ...west], addresses)
}

type KeyRows = { Key: string; Value: string }[] | null

const valuesOf = (keys: readonly KeyName[], rows: KeyRows): Claim[] =>
  keys.map((key) => {
    const row = rows?.find(({ Key }) => Key === key)
    return { key, version: row ? versionOf(Buffer.from(row.Value.slice(0, 16), 'base64')) : 'absent' }
  })

const followed = <Answer>(target: string, claims: Question<Answer>['claims']): Question => ({
  target,
  claims,
  isFollowed: true,
  canBlock: true,
})

function aboutService(datacenter: Datacenter, service: Service): Question[] {
  const of = (run: Run): Instance[] => run.programs.of(datacenter, service)
  return [
    followed<HealthRow[]>(`/v1/health/service/${service}?`, (run, rows) => healthOf(of(run), rows)),
    followed<HealthRow[]>(`/v1/health/service/${service}?passing`, (run, rows) =>
      offers(of(run), addressesOf(rows)),
    ),
    followed<{ ServiceTags: string[] }[]>(`/v1/catalog/service/${service}?`, (run, rows) =>
      lists(
        of(run),
        rows.flatMap(({ ServiceTags }) => ServiceTags),
      ),
    ),
  ]
}

const aboutCatalog = (datacenter: Datacenter): Question[] => [
  ...services.flatMap((service) => aboutService(datacenter, service)),
  followed<Record<string, string[]>>('/v1/catalog/services?', (run, tags) =>
    lists(run.programs.of(datacenter), Object.values(tags).flat()),
  ),
]

const aboutKeys: Question[] = [
  followed<KeyRows>('/v1/kv/k/?recurse', (_, rows) => valuesOf(keyNames, rows)),
  ...keyNames
    .slice(0, 2)
    .map((key) => followed<KeyRows>(`/v1/kv/${key}?`, (_, rows) => valuesOf([key], rows))),
  {
    ...followed<string[] | null>('/v1/kv/k/?keys', (_, names) =>
      keyNames.map((key) => ({ key, version: names?.includes(key) ? 'any' : 'absent' })),
    ),
    isFollowed: false,
  },
]

const execution: Question<{ Nodes: HealthRow[] | null }> = {
  target: `/v1/query/${queryName}/execute?`,
  claims: (run, { Nodes }) => failsOver(run, addressesOf(Nodes ?? [])),
  isFollowed: false,
  canBlock: false,
}

const remote = (question: Question, target: string): Question => ({
  ...question,
  target,
  isFollowed: false,
  crossesWan: true,
})

const nameOf = (datacenter: Datacenter, service: Service): Question =>
  followed<string[]>(`${service}.service.consul`, (run, addresses) =>
    offers(run.programs.of(datacenter, service), addresses),
  )

export function httpQuestions(datacenter: Datacenter, hasWest: boolean): Question[] {
  if (datacenter === 'west') return aboutCatalog('west')
  const ofWest = aboutService('west', 'web').map((question) => remote(question, `${question.target}&dc=west`))
  return [...aboutCatalog('east'), ...aboutKeys, execution, ...(hasWest ? ofWest : [])]
}

/** Their answers are lists of addresses. */
export function dnsQuestions(datacenter: Datacenter, hasWest: boolean): Question[] {
  const local = services.map((service) => nameOf(datacenter, service))
  if (datacenter === 'west') return local
  const query = { ...followed<string[]>(`${queryName}.query.consul`, failsOver), isFollowed: false }
  return [...local, query, ...(hasWest ? [remote(nameOf('west', 'web'), 'web.service.west.consul')] : [])]
}
