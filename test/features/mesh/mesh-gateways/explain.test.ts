/** `explain` for calls from dc0 to db in dc1. */
import { expect, test } from 'vitest'
import type { Chain } from '../../../../src/features/mesh/chain/chain.ts'
import type { Fact, Facts, Instances } from '../../../../src/features/mesh/explain/facts.ts'
import { faultOf } from '../../../../src/features/mesh/explain/health.ts'
import {
  builtIn,
  chainWith,
  db,
  failing,
  known,
  rows,
  running,
  sidecar,
  stream,
  target,
  upstreams,
} from '../explain/facts.ts'

const up = known([sidecar('edge', { kind: 'mesh-gateway' })])
const down = known([sidecar('edge', { kind: 'mesh-gateway', ...failing('disk') })])

const withGateway = (changes: Parameters<typeof stream>[1]): Partial<Facts> => ({
  ...through('local', [up, known([sidecar('far', { kind: 'mesh-gateway', isLocal: false })])]),
  ...running(stream('web'), stream('db'), stream('edge', changes)),
})
const report = { running: { state: 'behind', client: 'envoy' }, ownPolicy: undefined } as const
const drained = { kind: 'mesh-gateway', datacenter: 'dc1', ...failing('_node_maintenance') }

test('the command that ends a maintenance names the other datacenter', () => {
  expect(faultOf(sidecar('edge', drained))?.remedy).toContain('maint -node=here -datacenter=dc1 -disable')
})

/** Only `db` has the mode. */
function through(
  mode: string,
  [dc0, dc1]: readonly [Instances, Instances],
  { areModesOn = known(true), failover }: { areModesOn?: Fact<boolean>; failover?: object } = {},
): Partial<Facts> {
  const chains = [...chainWith(undefined, 'tcp', failover)].map(([path, fact]) => {
    const chain = (fact as { value: Chain }).value
    const first = { ...chain.targets['db'], meshGateway: { mode } }
    return [path, known({ ...chain, targets: { ...chain.targets, db: first } } as Chain)] as const
  })
  const instances = new Map(Object.entries({ dc0, dc1 }))
  return { chains: new Map(chains), meshGateways: { datacenter: 'dc0', areModesOn, instances } }
}

rows([
  [
    'healthy gateways pass calls',
    through('local', [up, up]),
    'yes',
    'calls pass through the mesh gateways in dc0',
  ],
  ['local needs a gateway here', through('local', [down, up]), 'no', 'gateways in dc0: 0 of 1 healthy'],
  ['local needs a gateway there', through('local', [up, known([])]), 'no', 'gateways in dc1: 0 of 0 healthy'],
  ['a gateway that follows passes calls', withGateway({}), 'yes', 'gateways in dc0: 1 of 1 healthy'],
  [
    'a healthy gateway whose token is unknown in the other datacenter leaves it open',
    withGateway({ Missing: ['cannot read the instances of the mesh gateways in dc1: ACL not found'] }),
    'unknown',
    'edge-proxy on here lacks part of its configuration: cannot read',
  ],
  [
    'so does one whose token was revoked',
    withGateway({ State: 'refused', Reason: 'its token is refused' }),
    'unknown',
    'is out of sync with its agent: its token is refused',
  ],
  [
    'so does one on another host that has stopped following',
    through('local', [known([sidecar('edge', { kind: 'mesh-gateway', isLocal: false, report })]), up]),
    'unknown',
    'edge-proxy on here is out of sync with its agent',
  ],
  [
    'remote needs none here',
    through('remote', [down, up]),
    'yes',
    'calls pass through the mesh gateways in dc1',
  ],
  [
    'gateways that cannot be read leave it open',
    through('remote', [up, { problem: 'no server responded in time' }]),
    'unknown',
    'the mesh gateways in dc1: no server responded in time',
  ],
  [
    'without a gateway, calls fail over',
    { ...through('remote', [up, down], { failover: { Targets: ['next'] } }), ...db(target([sidecar('db')])) },
    'yes',
    'calls fail over to next',
  ],
  [
    'the mode of the upstream wins',
    { ...through('none', [down, up]), ...upstreams({ MeshGateway: { Mode: 'local' } }) },
    'no',
    'gateways in dc0: 0 of 1 healthy',
  ],
  [
    'the built-in proxy passes gateways too',
    { ...through('local', [up, up]), ...running(builtIn('web'), stream('db')) },
    'yes',
    'calls pass through the mesh gateways in dc1',
  ],
  [
    'modes that are off need no gateway',
    through('local', [down, down], { areModesOn: known(false) }),
    'yes',
    'calls to other datacenters go directly',
  ],
])
