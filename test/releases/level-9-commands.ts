/** The commands of format level 9 for `record-log.ts`. */
import { changeOf } from '../../src/features/notifications/records.ts'
import { importKey, type ChangeImports, type ImportData } from '../../src/features/peering/state/imports.ts'
import type { ChangePeering, Expected, PeeringPatch } from '../../src/features/peering/state/peerings.ts'
import { serfHealth } from '../../src/state/catalog/serf-health.ts'
import type { Command } from '../../src/state/index.ts'
import { aNode, aPreparedQuery, aService } from '../state/builders.ts'
import { nowMs } from './level-4-commands.ts'
import { node, override, put, within, type Step } from './level-8-commands.ts'

const failedHost = {
  node,
  serviceId: '',
  serviceName: '',
  checkId: serfHealth,
  checkName: 'Serf Health Status',
  isInherited: false,
  status: 'critical',
  since: 7,
  output: 'down',
  hostNamespaces: ['dev', 'prod'],
} as const

export const hostAlert: Command = {
  type: 'queue-notification',
  message: {
    watch: 'hosts',
    sequence: 0,
    id: 'm',
    event: 'failure',
    time: 8,
    changes: [changeOf(failedHost, { previous: '' })],
  },
}

/** An update without the mark keeps it. */
export const productionStory: readonly Command[] = [
  { ...put('prod'), isProduction: true },
  put('prod'),
  { type: 'delete-namespace', name: 'prod', force: true },
  { ...put('dev'), isProduction: true },
  { ...put('dev'), isProduction: false },
]

/** The drain reaches the agent's node in prod, but not the external node of its name in beta. */
export const externalNodeStory: readonly Step[] = [
  put('beta'),
  ...within('beta', [
    {
      type: 'register',
      node: aNode({ name: node, address: '10.9.9.9' }),
      skipNodeUpdate: false,
      service: aService(),
      checks: [],
    },
  ]),
  override('', { maintenance: 'kernel' }),
]

export function peering(
  verb: ChangePeering['verb'],
  name: string,
  patch?: PeeringPatch,
  expected?: Expected,
): ChangePeering {
  const optional = { ...(patch && { patch }), ...(expected && { expected }) }
  return { type: 'change-peering', verb, name, id: `id-of-${name}`, ...optional }
}

const imported = (peer: string, id: string): ImportData => ({
  peer,
  datacenter: 'far',
  node: aNode({ name: 'Far-1', meta: { zone: 'süd' } }),
  service: aService({ id, name: 'Mail', tags: ['v1'] }),
  status: 'passing',
})

const imports = (name: string, change: Partial<ChangeImports>): ChangeImports => ({
  type: 'change-imports',
  name,
  id: `id-of-${name}`,
  put: [],
  removed: [],
  isReplacement: false,
  arrived: [],
  ...change,
})

const [first, second] = [imported('east', 'mail-1'), imported('east', 'mail-2')]
const ofWest = imported('west', 'mail-1')
const listed = { state: 'ACTIVE', stateSinceMs: nowMs, isListAwaited: false, awaited: ['mail'] } as const
const failover = { nearestN: 0, datacenters: undefined, targets: ['dc2', { peer: 'west' }] }
const search = { ...aPreparedQuery().search, service: 'mail', peer: 'east', failover }

/** East is dialed and stays. West dials us, and is deleted. Late writes reach neither. */
export const peeringStory: readonly Command[] = [
  peering('create', 'east', {
    state: 'ESTABLISHING',
    meta: { team: 'shop' },
    peerId: 'their-id',
    serverName: 'server.far',
    roots: ['root'],
    addresses: ['10.1.0.1:8303'],
    manualAddresses: ['east.example.com:8303'],
    streamSecret: 'secret',
  }),
  peering('create', 'east'),
  peering('create', 'west', {
    certificate: 'certificate',
    privateKey: 'key',
    tokenHash: 'token',
    tokenExpiresMs: nowMs,
    pairedNamespace: 'beta',
  }),
  imports('east', { put: [first] }),
  peering('update', 'east', { ...listed, datacenter: 'far', sharedNames: ['mail'], exports: ['*'] }),
  peering('update', 'west', { sharedNames: ['mail'] }),
  peering('update', 'west', { tokenHash: '', pendingHash: 'stream' }, { tokenHash: 'another' }),
  peering('update', 'west', { ...listed, tokenHash: '', activeHash: 'stream' }, { tokenHash: 'token' }),
  imports('east', { put: [first, second], arrived: ['mail'] }),
  imports('west', { put: [ofWest] }),
  imports('east', { id: 'an earlier one', removed: [importKey(first)] }),
  imports('east', {
    statuses: [[importKey(first), 'critical']],
    removed: [importKey(second)],
    isReplacement: true,
  }),
  peering('update', 'east', { state: 'FAILING', downSinceMs: nowMs, isDown: true, emptyNames: ['mail'] }),
  {
    type: 'set-prepared-query',
    id: '9'.repeat(36),
    isNew: true,
    query: aPreparedQuery({ name: 'far', search }),
  },
  peering('delete', 'west'),
  { type: 'sweep-imports', keys: [importKey(first), importKey(ofWest)] },
]
