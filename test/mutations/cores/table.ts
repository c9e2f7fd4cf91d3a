import { globSync, readFileSync } from 'node:fs'
import { instrument, type Instrumented } from './instrument.ts'
import type { OtherNames } from './names.ts'

export interface Core {
  /** Patterns below `src/`, without `.ts`. After a space, the only functions to mutate. */
  readonly sources: readonly string[]
  /** Patterns below `test/`, without `.test.ts`. All belong to the suite `unit`. */
  readonly tests: readonly string[]
}

export type NamesByFile = Readonly<Record<string, OtherNames>>

export const cores: Readonly<Record<string, Core>> = {
  receipts: {
    sources: ['server/receipts/*', 'agent/link/attempts'],
    tests: ['server/receipts/*', 'agent/link/attempts', 'agent/client/delivery', 'server/handler'],
  },
  tickets: {
    sources: ['server/leader/{sync-tickets,inventory}', 'api/v1/agent-sync'],
    tests: [
      'server/leader/{sync-tickets,inventory,returning-nodes,marks,namesakes,starts}',
      'namespaces/server/agent-nodes',
      'server/start-storm',
      'api/agent-sync',
    ],
  },
  starts: {
    sources: ['server/leader/{start-rounds,starting-agents}'],
    tests: ['server/leader/{start-rounds,starting-agents,starts}'],
  },
  keepalive: { sources: ['agent/link/keepalive'], tests: ['agent/link/keepalive'] },
  rebalancer: { sources: ['agent/client/rebalancer'], tests: ['agent/client/rebalancing'] },
  coordinates: { sources: ['agent/membership/coordinate-reports'], tests: ['agent/coordinates'] },
  confirmations: {
    sources: ['features/cache/client/offer', 'features/cache/server/{hosts,schedule}'],
    tests: ['features/cache/{interval,neighbours,offers}'],
  },
  'host-stream': {
    sources: ['features/cache/server/host-stream'],
    tests: [
      'features/cache/{age,interval,neighbours,own-node,server,shared-feeds,short-path,slow-link,streams}',
    ],
  },
  'short-joins': {
    sources: ['gossip/core/{pool-fetch,short-joins}'],
    tests: ['gossip/core/short-joins'],
  },
  sync: {
    sources: ['agent/local/sync/core/*'],
    tests: ['agent/local/sync/**/*', 'agent/local/{confirmation,local-services,own-tags,restart,tokens}'],
  },
  sessions: {
    sources: [
      'state/tables/{session-table,lock-delays}',
      'state/tables/kv-table lock unlock endLocks',
      'state/commands/key-operations lock unlock checkSession',
      'state/catalog/refusals sessionFault',
      'server/leader/{session-keeper,record-timers,deadlines,awake-time}',
      'server/registry renewSession readBarrier',
      'api/v1/session',
    ],
    tests: [
      'state/{sessions,commands/transaction}',
      'server/{registry,leader/session-keeper,leader/record-timers}',
      'api/{session,txn,access/enforcement}',
    ],
  },
  acl: {
    sources: [
      'access/{rule,rule-set,rule-table,authorizers,token-policies,read-policy,policy}',
      'ports/access',
      'namespaces/access/*',
    ],
    tests: ['access/*', 'features/acl/tokens/*', 'features/acl/namespaces', 'namespaces/access/*'],
  },
  'key-plan': {
    sources: ['key-plan/*'],
    tests: ['key-plan/{delivery,files,plan,shell-pattern}', 'cli/kv/*', 'ui/formats'],
  },
  spring: {
    sources: ['key-plan/spring/*'],
    tests: ['key-plan/spring', 'cli/kv/{spring-repositories,verify}'],
  },
  namespaces: {
    sources: ['state/namespaces/*', 'namespaces/api/{named,select,rules,json}'],
    tests: ['namespaces/*'],
  },
  'namespace-agents': { sources: ['namespaces/agent/*'], tests: ['namespaces/agent/*'] },
  'namespace-servers': {
    sources: ['namespaces/server/*', 'state/catalog/agent-nodes', 'features/overrides/host-drains'],
    tests: ['namespaces/server/*', 'namespaces/quota'],
  },
  'namespace-dns': { sources: ['namespaces/dns/*'], tests: ['namespaces/dns/*'] },
  peering: {
    // Without the wiring, whose mutants would dial the made-up addresses of the tests.
    sources: ['features/peering/{core,protocol,state,transport}/*', 'features/peering/link/!(wiring)'],
    tests: ['features/peering/*'],
  },
  lock: { sources: ['cli/lock/*'], tests: ['cli/lock', 'cli/lock/*'] },
}

/** By path, relative to the project's root. */
export function instrumentAll({ sources }: Core, names?: NamesByFile): ReadonlyMap<string, Instrumented> {
  const files = sources.flatMap((source) => {
    const [pattern, ...only] = source.split(' ')
    const functions = only.length > 0 ? only : undefined
    return globSync(`src/${pattern}.ts`)
      .toSorted()
      .map((file) => [file, instrument(file, readFileSync(file, 'utf8'), functions, names?.[file])] as const)
  })
  return new Map(files)
}
