/** The verdict depends on what runs at both ends, and on whether it follows its agent. */
import { describe } from 'vitest'
import { chainPath } from '../../../../src/features/mesh/chain/chain.ts'
import type { Facts, Instance, Instances } from '../../../../src/features/mesh/explain/facts.ts'
import type { Running } from '../../../../src/features/mesh/xds/status/running.ts'
import {
  asking,
  rows,
  type Row,
  db,
  denying,
  denied,
  upstreams,
  withDb,
  builtIn,
  called,
  calling,
  chainWith,
  deny,
  down,
  failing,
  proxy,
  known,
  leaf,
  Permissions,
  running,
  sidecar,
  split,
  stream,
  target,
} from './facts.ts'

describe('a proxy that may not have the rule', () => {
  const holding = (Service: string) =>
    ({ State: 'outdated', Reason: 'it keeps: no path', HeldBack: [{ Service, Reason: 'no path' }] }) as const
  rows([
    ['a deny at a proxy that follows', denied, 'no', 'failed: web => * denies it'],
    ...(['refused', 'outdated', 'disconnected', 'waiting'] as const).map((State): Row => [
      State,
      { ...denied, ...withDb({ State, Reason: 'why' }) },
      'unknown',
      ': why',
    ]),
    [
      'no stream is not the built-in proxy',
      running(stream('web')),
      'unknown',
      'no proxy is connected as db-proxy',
    ],
    [
      'and makes a deny unknown',
      { ...denied, ...running(stream('web')) },
      'unknown',
      'unknown: web => * denies it',
    ],
    [
      'two programs with one ID',
      { ...denied, ...running(stream('web'), stream('db'), stream('db', { State: 'refused' })) },
      'unknown',
      'its last rules',
    ],
    [
      'a deregistered receiver',
      {
        ...denied,
        ...running(stream('web'), stream('db'), stream('db', { ProxyID: 'old', State: 'deregistered' })),
      },
      'unknown',
      'old still runs',
    ],
    [
      'a deregistered caller',
      running(stream('web'), stream('db'), stream('web', { ProxyID: 'old', State: 'deregistered' })),
      'unknown',
      'old still runs',
    ],
    ['an old route to another service', { ...denied, ...withDb(holding('mail')) }, 'no', 'for other calls'],
    [
      'an old route to this one',
      running(stream('web', holding('db')), stream('db')),
      'unknown',
      'outdated configuration',
    ],
    ['a closed service', withDb({ State: 'outdated', Closed: ['db'] }), 'no', 'has closed db'],
    [
      'the built-in proxy without its token',
      running(stream('web'), builtIn('db', { State: 'refused' })),
      'no',
      'refuses all connections',
    ],
    [
      'a caller with old routes',
      { ...called(), ...running(stream('web', { State: 'refused' })) },
      'unknown',
      'its last rules',
    ],
    [
      'an expired leaf counts all the same',
      { ...withDb({ State: 'refused' }), leaves: known([leaf('web'), leaf('db', -1)]) },
      'no',
      'the leaf certificate of db expired',
    ],
    [
      'a check that lags behind a running proxy',
      calling(sidecar('web', down)),
      'yes',
      'warning: web-proxy on here is not listening',
    ],
    [
      'protection keeps a stopped proxy',
      { ...called(sidecar('db', { ...down, isProtected: true })), ...withDb({ State: 'disconnected' }) },
      'no',
      'is not listening',
    ],
    [
      'what another upstream lacks',
      running(
        stream('web', { Missing: ['cannot read the discovery chain of "mail": denied'] }),
        stream('db'),
      ),
      'yes',
      'runs as web-proxy',
    ],
  ])
})

describe('other hosts', () => {
  const there = (name: string, changes?: Partial<Running>, ownPolicy?: 'allow' | 'deny'): Instance =>
    sidecar(name, {
      node: 'there',
      isLocal: false,
      report: changes && { running: { state: 'following', client: 'envoy', ...changes }, ownPolicy },
    })
  const allowing = (instance: Instance): Partial<Facts> => ({
    ...db(target([instance], { Permissions })),
    ...asking({}),
  })
  const unmatched = (instance: Instance): Partial<Facts> => db(target([instance], { SourceName: 'x' }))
  const strict = known({
    node: 'here',
    isServer: false,
    domain: 'consul',
    policySetting: 'default_intention_policy',
  })
  rows([
    [
      'an allow',
      called(there('db', {})),
      'yes',
      'unchecked: db on there: its agent reports that Envoy is in sync',
    ],
    ['a deny', denying(there('db', {})), 'no', 'denies it'],
    ['a proxy that is behind', denying(there('db', { state: 'behind' })), 'unknown', 'is out of sync'],
    [
      'one of two is behind',
      denying(there('db', {}), there('db', { state: 'behind' })),
      'unknown',
      'is out of sync',
    ],
    ['an allow without a report', called(there('db')), 'yes', 'nothing is known about what runs there'],
    ['a report of no proxy', called(there('db', { state: 'unseen' })), 'unknown', 'reports no proxy'],
    [
      'a caller whose agent is gone',
      calling({ ...there('web'), ...failing('serfHealth') }),
      'unknown',
      'its agent is gone',
    ],
    ['a deregistered caller', { strayNodes: ['there'] }, 'unknown', 'an Envoy on there still runs'],
    [
      'a deny beside a deregistered Envoy',
      denying(there('db', {}), { ...there('db', {}), node: 'far', hasStray: true }),
      'unknown',
      'an Envoy on far still runs',
    ],
    ['an allow beside it', called({ ...there('db', {}), hasStray: true }), 'yes', 'is in sync'],
    ['a deny without a report', denying(there('db')), 'unknown', 'whether db-proxy on there has that rule'],
    ['permissions at Envoy', allowing(there('db', {})), 'yes', 'allows GET /'],
    [
      'permissions at the built-in proxy',
      allowing(there('db', { client: 'built-in' })),
      'no',
      'is the built-in proxy',
    ],
    [
      'permissions at either',
      allowing(there('db', { client: 'any' })),
      'unknown',
      'it depends on what runs as db-proxy',
    ],
    [
      'a split at either',
      { ...split(100), ...calling(there('web')) },
      'unknown',
      'it depends on what runs as web-proxy',
    ],
    ['a caller that lacks something', calling(there('web', { state: 'lacking' })), 'unknown', 'lacks part'],
    [
      'the default of the called agent',
      unmatched(there('db', {}, 'allow')),
      'yes',
      'a setting of the agent on there',
    ],
    [
      'the default of this agent is not theirs',
      { ...unmatched(there('db', {})), agent: strict },
      'unknown',
      'uses the servers',
    ],
    [
      'without servers',
      { ...denying(there('db', {})), unconfirmedMs: 9_000 },
      'unknown',
      'may know more than this agent',
    ],
    [
      'without servers on one host',
      { ...denied, unconfirmedMs: 9_000 },
      'no',
      'no leader has confirmed the data for 9 s',
    ],
  ])
})

describe('callers', () => {
  const unread = { problem: 'no server responded in time' }
  const cutOff = { caller: { inMesh: unread, named: unread }, local: [sidecar('web'), sidecar('db')] }
  rows([
    [
      'one that is not registered',
      { ...calling(), ...running(stream('db')) },
      'unknown',
      'web is not in the catalog',
    ],
    ['is denied all the same', { ...calling(), ...denied, ...running(stream('db')) }, 'no', 'denies it'],
    [
      'the catalog has other spellings than certificates',
      { ...called(sidecar('db', { service: 'DB' })) },
      'no',
      'has the certificate of DB, and the caller expects that of db',
    ],
    [
      'the spelling of the question picks the upstream',
      upstreams({ DestinationName: 'DB' }, { LocalBindPort: 2 }),
      'yes',
      'exposes db at 127.0.0.1:2',
    ],
    ['an upstream without a port', upstreams({ LocalBindPort: 0 }), 'no', 'no upstream db'],
    [
      'each upstream has its own chain',
      {
        ...upstreams({}, { Config: { protocol: 'tcp' } }),
        chains: new Map([
          ...(split(0).chains ?? []),
          [chainPath('db', { protocol: 'tcp' }), [...chainWith().values()][0] ?? unread],
        ]),
      },
      'partly',
      '100 % to next',
    ],
    [
      'a prepared query beside it',
      upstreams({}, { DestinationType: 'prepared_query', DestinationName: 'near' }),
      'yes',
      'unchecked: calls through the prepared query near',
    ],
    ['the registrations of this agent stand in for the catalog', cutOff, 'yes', 'runs as web-proxy'],
    [
      'and tell of leaves when nothing else is known',
      {
        ...cutOff,
        chains: new Map(),
        ...db({ selected: unread, intentions: unread }),
        leaves: known([leaf('web', -1), leaf('db', -1)]),
      },
      'unknown',
      'the leaf certificate of db expired',
    ],
  ])
})

describe('a sidecar without an alias check', () => {
  const application = (changes: Partial<Instance>): Instance =>
    sidecar('db', { id: 'db', kind: '', port: 80, ...changes })
  const before = (applications: Instances, changes: Partial<Instance> = {}): Partial<Facts> =>
    db({ ...target([sidecar('db', changes)]), applications })
  const sick = known([application(failing('disk'))])
  rows([
    ['a failing service', before(sick), 'unknown', 'db-proxy has no alias check'],
    [
      'a failing service on another node',
      before(known([application({ ...failing('disk'), node: 'x' })])),
      'yes',
      '1 of 1 healthy',
    ],
    ['a failing neighbour', before(sick, proxy({ DestinationServiceID: 'db-2' })), 'yes', '1 of 1 healthy'],
    [
      'maintenance',
      before(known([application(failing('_service_maintenance:db'))])),
      'yes',
      'but still gets calls',
    ],
    ['unknown health', before({ problem: 'no server' }), 'yes', 'unchecked: assuming that db is healthy'],
    ['a deny', db({ ...target([sidecar('db')], deny), applications: sick }), 'no', 'denies it'],
  ])
})
