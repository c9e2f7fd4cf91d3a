/** Facts in which web reaches db through two Envoys on one host, and changes to them. */
import { expect, test } from 'vitest'
import { roots, type HeldLeaf } from '../../../../src/features/mesh/ca/records.ts'
import { chain, chainPath } from '../../../../src/features/mesh/chain/chain.ts'
import type {
  Fact,
  Facts,
  Instance,
  Request,
  TargetFacts,
} from '../../../../src/features/mesh/explain/facts.ts'
import type { Stream } from '../../../../src/features/mesh/xds/status/running.ts'
import { explain } from '../../../../src/features/mesh/explain/verdict.ts'
import { intention } from '../../../../src/features/mesh/intentions/intention.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'

const nowMs = Date.parse('2030-01-01T00:00:00Z')
const hourMs = 3_600_000
export const known = <T>(value: T): Fact<T> => ({ value, isPartial: false })

export function sidecar(name: string, changes: Partial<Instance> = {}): Instance {
  const proxy = serviceProxy.fromJson({
    LocalServicePort: 80,
    Config: { protocol: 'http' },
    Upstreams: name === 'web' ? [{ DestinationName: 'db', LocalBindPort: 9_191 }] : [],
  })
  return {
    node: 'here',
    id: `${name}-proxy`,
    kind: 'connect-proxy',
    service: name,
    port: 21_000,
    proxy,
    checks: [],
    weights: { passing: 1, warning: 1 },
    isProtected: false,
    isLocal: true,
    ...changes,
  }
}

export const failing = (id: string, name = id, status = 'critical'): Partial<Instance> => ({
  checks: [{ id, name, status, output: '' }],
})

export function target(instances: readonly Instance[], source: object = { Action: 'allow' }): TargetFacts {
  const list = [intention.fromJson({ SourceName: 'web', DestinationName: '*', Precedence: 6, ...source })]
  return { selected: known(instances), intentions: known({ list, policy: 'deny' }) }
}

/** Has a resolver for `db` and for `next`, each named like its service. */
export function chainWith(
  start?: object,
  Protocol = start ? 'http' : 'tcp',
  Failover?: object,
  datacenterOfDb = 'dc1',
): Facts['chains'] {
  const each = (make: (name: string) => object) => ({ db: make('db'), next: make('next') })
  const Nodes = {
    ...each((Target) => ({
      Type: 'resolver',
      Resolver: { Target, Failover: Target === 'db' ? Failover : undefined },
    })),
    ...(start && { start }),
  }
  if (Failover) Reflect.deleteProperty(Nodes, 'next')
  const Targets = each((ID) => ({ ID, Service: ID, Datacenter: ID === 'db' ? datacenterOfDb : 'dc1' }))
  const value = chain.fromJson({
    ServiceName: 'db',
    Default: !start && !Failover,
    Protocol,
    StartNode: start ? 'start' : 'db',
    Nodes,
    Targets,
  })
  return new Map([[chainPath('db'), known(value)]])
}

export const leaf = (service: string, hours = 50, problem = ''): HeldLeaf => ({
  service,
  serialNumber: '1',
  validAfterMs: 0,
  validBeforeMs: nowMs + hours * hourMs,
  problem,
})
export const rootUntil = (NotAfter: string, CreateIndex = 7): Facts['roots'] =>
  known(
    roots.fromJson({
      TrustDomain: 'a.consul',
      ActiveRootID: 'a',
      Roots: [{ ID: 'a', Active: true, NotBefore: '2020-01-01T00:00:00Z', NotAfter, CreateIndex }],
    }),
  )

export function stream(name: string, changes: Partial<Stream> = {}): Stream {
  const client = { Client: 'envoy', Version: '1.40.2', Protocol: 'delta', ConnectedAt: '' } as const
  return {
    ProxyID: `${name}-proxy`,
    Service: name,
    ...client,
    Configured: true,
    Problem: '',
    LastRejection: null,
    State: 'following',
    Reason: '',
    Since: '',
    Connected: true,
    Closed: [],
    HeldBack: [],
    ...changes,
  }
}

export const rejecting = (name: string, Message: string, Current = true): Partial<Facts> => ({
  streams: known([
    stream(name, {
      State: Current ? 'outdated' : 'following',
      LastRejection: { Type: 'listener', Resources: [], Message, At: 'noon', Current },
    }),
    stream('db'),
  ]),
})
export const calling = (...instances: Instance[]): Partial<Facts> => ({
  caller: { inMesh: known(instances), named: known([]) },
})
export const called = (...instances: Instance[]): Partial<Facts> => ({
  targets: new Map([['db', target(instances)]]),
})
export const asking = (request: Partial<Request>): Partial<Facts> => ({
  question: {
    source: 'web',
    destination: 'db',
    request: { method: 'GET', path: '/', query: '', headers: {}, ...request },
  },
})

export function explained(changes: Partial<Facts>): string {
  const { verdict, findings } = explain({
    question: { source: 'web', destination: 'db' },
    nowMs,
    agent: known({ node: 'here', isServer: false, domain: 'consul', policySetting: undefined }),
    caller: { inMesh: known([sidecar('web')]), named: known([]) },
    chains: chainWith(),
    targets: new Map([
      ['db', target([sidecar('db')])],
      ['next', target([sidecar('next', failing('disk'))])],
    ]),
    roots: rootUntil('2040-01-01T00:00:00Z'),
    leaves: known([leaf('web'), leaf('db'), leaf('next')]),
    streams: known([stream('web'), stream('db'), stream('next')]),
    strayNodes: [],
    local: [],
    mesh: known(undefined),
    unconfirmedMs: undefined,
    ...changes,
  })
  return [verdict, ...findings.map(({ status, message }) => `${status}: ${message}`)].join('\n')
}

export const split = (toDb: number): Partial<Facts> => ({
  chains: chainWith({
    Type: 'splitter',
    Splits: [
      { Weight: toDb, NextNode: 'db' },
      { Weight: 100 - toDb, NextNode: 'next' },
    ],
  }),
})
export const routed = (HTTP: object, Destination: object = {}, NextNode = 'next'): Partial<Facts> => ({
  chains: chainWith({
    Type: 'router',
    Routes: [{ Definition: { Match: { HTTP }, Destination }, NextNode }, { NextNode: 'db' }],
  }),
})
export const Permissions: readonly object[] = [
  { Action: 'deny', HTTP: { PathPrefix: '/admin' } },
  { Action: 'allow', HTTP: { PathPrefix: '/' } },
]
export const guarded = (changes: Partial<Instance> = {}): Partial<Facts> => ({
  targets: new Map([['db', target([sidecar('db', changes)], { Permissions })]]),
})
export const down: Partial<Instance> = failing('1', 'Connect Sidecar Listening')
export const inUse = (listener: string): string =>
  `Error adding/updating listener(s) ${listener}: cannot bind '127.0.0.1:9191': Address already in use`

export const builtIn = (name: string, changes: Partial<Stream> = {}): Stream =>
  stream(name, { Client: 'proconsul', Protocol: 'http', ...changes })
export const grpc = (name: string, changes: Partial<Stream> = {}): Stream =>
  stream(name, { ProxyID: 'program', Client: 'gRPC Go', ...changes })
export const running = (...streams: Stream[]): Partial<Facts> => ({ streams: known(streams) })

export type Row = [name: string, changes: Partial<Facts>, verdict: string, text: string]

export function rows(all: readonly Row[]): void {
  test.each(all)('%s', (_, changes, verdict, text) => {
    const result = explained(changes)
    expect(result).toContain(text)
    expect(result.split('\n')[0], result).toBe(verdict)
  })
}

export const deny: object = { Action: 'deny' }
export const db = (facts: TargetFacts, next: TargetFacts = target([sidecar('next')])): Partial<Facts> => ({
  targets: new Map(Object.entries({ db: facts, next })),
})
export const denying = (...instances: Instance[]): Partial<Facts> => db(target(instances, deny))
export const denied: Partial<Facts> = denying(sidecar('db'))
export const proxy = (json: object): Partial<Instance> => ({
  proxy: serviceProxy.fromJson({ LocalServicePort: 80, ...json }),
})
export const upstreams = (...all: object[]): Partial<Facts> =>
  calling(
    sidecar(
      'web',
      proxy({ Upstreams: all.map((each) => ({ DestinationName: 'db', LocalBindPort: 1, ...each })) }),
    ),
  )
export const withDb = (changes: Parameters<typeof stream>[1]): Partial<Facts> =>
  running(stream('web'), stream('db', changes))
export const http: Partial<Facts> = { chains: chainWith(undefined, 'http') }
