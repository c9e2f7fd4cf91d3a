/** What each question must be answered with, and how old the answer may be. An answer is a set of rows of text. */
import { receivers, usable } from './traffic.ts'
import {
  catalogAt,
  keyOf,
  services,
  type AgentName,
  type Listed,
  type Node,
  type Service,
  type World,
} from './world.ts'

export interface Asker {
  readonly agent: AgentName
  /** It has the token whose policy the run changes, instead of one that may do everything. */
  readonly isLimited?: boolean
}

export type Answer = (world: World, asker: Asker) => string[]

/** The only row of an answer to a token that does not exist. */
export const denied = 'denied'

export const rows = {
  port: ({ port }: Pick<Listed, 'port'>) => String(port),
  record: (instance: Pick<Listed, 'node' | 'id' | 'port' | 'tags' | 'weight'>) =>
    `${keyOf(instance)}:${instance.port} [${instance.tags.toSorted().join()}] weight ${instance.weight}`,
  health: (instance: Pick<Listed, 'node' | 'id' | 'port' | 'tags' | 'weight' | 'status' | 'isKept'>) =>
    `${rows.record(instance)} ${instance.status}${instance.isKept ? ' kept' : ''}`,
  check: (instance: Pick<Listed, 'node' | 'id' | 'checkStatus'>) =>
    `${keyOf(instance)} ${instance.checkStatus}`,
  key: (key: string, value: string, holder?: string) =>
    `${key}=${value}${holder ? ` held by ${holder}` : ''}`,
}

function ofCatalog(select: (visible: Listed[]) => string[]): Answer {
  return (world, { agent, isLimited }) => {
    if (isLimited && !world.hasToken) return [denied]
    const readable = isLimited ? world.rights.services : services
    return select(catalogAt(world, agent).filter(({ service }) => readable.includes(service)))
  }
}

export interface Target {
  readonly service: Service
  readonly tag?: string | undefined
  /** Only the instances that the mesh reaches. */
  readonly isInMesh?: boolean
}

function ofTarget({ service, tag, isInMesh }: Target, select: (target: Listed[]) => string[]): Answer {
  const isSelected = (each: Listed): boolean =>
    each.service === service && (!tag || each.tags.includes(tag)) && (!isInMesh || each.isInMesh)
  return ofCatalog((visible) => select(visible.filter(isSelected)))
}

/**
 * In DNS, `blue.db` means `db` with a tag, or else a service named `blue.db`. An agent looks up the second only
 * when no instance of `db` has the tag. If the last one loses it while the servers are away, that name was never cached.
 */
export function mayBeUncached({ service, tag }: Target, world: World, agent: AgentName): boolean {
  if (!tag || !world.lastKnown) return false
  return !catalogAt(world, agent).some((each) => each.service === service && each.tags.includes(tag))
}

function ofKeys(select: (world: World) => string[]): Answer {
  return (world, { isLimited }) => {
    if (isLimited && !world.hasToken) return [denied]
    return isLimited && !world.rights.keys ? [] : select(world)
  }
}

const checksOf = (instances: Listed[]): string[] =>
  instances.filter(({ checkStatus }) => checkStatus).map(rows.check)

export const answers = {
  health: (target: Target) => ofTarget(target, (all) => all.map(rows.health)),
  records: (target: Target) => ofTarget(target, (all) => all.map(rows.record)),
  checks: (target: Target) => ofTarget(target, checksOf),
  usable: (target: Target, onlyPassing = false) =>
    ofTarget(target, (all) => usable(all, onlyPassing).map(rows.port)),
  receivers: (target: Target, onlyPassing = false) =>
    ofTarget(target, (all) => receivers(all, onlyPassing).map(rows.port)),
  recordsOn: (node: Node) => ofCatalog((all) => all.filter((each) => each.node === node).map(rows.record)),
  checksOn: (node: Node) => ofCatalog((all) => checksOf(all.filter((each) => each.node === node))),
  criticalChecks: () =>
    ofCatalog((all) => checksOf(all.filter(({ checkStatus }) => checkStatus === 'critical'))),
  /** Each service, and each of its tags. */
  names: () =>
    ofCatalog((all) =>
      all.flatMap(({ service, tags }) => [service, ...tags.map((tag) => `${service} ${tag}`)]),
    ),
  keys: () =>
    ofKeys(({ keys }) =>
      Object.entries(keys).map(([key, { value, holder }]) => rows.key(key, value, holder)),
    ),
  keyNames: () => ofKeys(({ keys }) => Object.keys(keys)),
  sessions: (): Answer => (world) => Object.keys(world.sessions),
  overrides: (): Answer => (world) => Object.keys(world.overrides),
  /** An agent shows what it has itself, without overrides. */
  ownRecords:
    (): Answer =>
    (world, { agent }) =>
      world.instances.filter(({ node }) => node === agent).map(rows.record),
}

export interface Mode {
  readonly query: string
  readonly cacheControl?: string
  readonly ageMaxMs: number
  /** A client agent answers what its cache follows while all servers are away. */
  readonly outlastsServers?: boolean
}

/** Whether this text names a mode whose limit keeps an agent from offering a longer interval of confirmations. */
export const hasTightLimit = (text: string): boolean => /max_stale|max-age/.test(text)

/** "Consistency" in docs/http-api.md. */
export const modes: readonly Mode[] = [
  { query: '', ageMaxMs: 0 },
  { query: 'consistent', ageMaxMs: 0 },
  { query: 'stale', ageMaxMs: Infinity, outlastsServers: true },
  { query: 'cached', ageMaxMs: Infinity, outlastsServers: true },
  { query: 'cached&stale', ageMaxMs: Infinity, outlastsServers: true },
  { query: 'max_stale=1s', ageMaxMs: 1_000 },
  { query: 'cached', cacheControl: 'max-age=1', ageMaxMs: 1_000 },
  { query: 'cached&stale', cacheControl: 'max-age=1', ageMaxMs: 1_000 },
  { query: 'cached&stale', cacheControl: 'must-revalidate', ageMaxMs: 0 },
  {
    query: 'cached',
    cacheControl: 'max-age=1, stale-if-error=3600',
    ageMaxMs: Infinity,
    outlastsServers: true,
  },
]
