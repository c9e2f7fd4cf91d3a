/** The commands of format level 10 for `record-log.ts`. */
import { claimTable, exportsId } from '../../src/features/mesh/entries/exports-claim.ts'
import { silenceKey, silenceTable } from '../../src/features/notifications/silences/table.ts'
import { changeTable, type Command } from '../../src/state/index.ts'
import { deleteEntry, deregister, native, putEntry, register } from '../features/mesh/catalog/world.ts'
import { nowMs } from './level-4-commands.ts'
import { peering } from './level-9-commands.ts'

/** Below the level, these names get counted virtual IPs, and the second frees its address. */
export const countedAddressStory: readonly Command[] = [
  register(native('counted')),
  register(native('freed')),
  deregister('freed'),
]

/** Both have the same first hash. */
const rivals = ['app-2920', 'app-3888']

/** A counted address and one taken after a collision outlast their services. A first hash leaves no record. */
export const hashedAddressStory: readonly Command[] = [
  deregister('counted'),
  ...rivals.map((name) => register(native(name))),
  ...rivals.map((name) => deregister(name)),
  ...rivals.toReversed().map((name) => register(native(name))),
  register(native('Counted')),
]

/** It follows `peeringStory`, in which east shares the name mail. A listing ends with its share. */
export const listingStory: readonly Command[] = [
  peering('update', 'east', { sharedNames: ['mail', 'db'], listedNames: ['mail', 'db', 'unshared'] }),
  peering('update', 'east', { sharedNames: ['mail'] }),
]

export const ownExportsStory: readonly Command[] = [
  putEntry(exportsId.kind, exportsId.name, { Services: [{ Name: 'web', Consumers: [{ Peer: 'east' }] }] }),
  changeTable(claimTable, [{ put: { name: exportsId.name, leftoverIndex: 7 } }]),
]

const curves = { TLS: { Incoming: { ECDHCurves: ['X25519MLKEM768', 'X25519'] } } }

export const curvesStory: readonly Command[] = [
  putEntry('mesh', 'mesh', curves),
  deleteEntry('mesh', 'mesh'),
  putEntry('mesh', 'mesh', curves),
]

const origin = { reason: 'r', setAt: nowMs, expiresAt: nowMs + 1, accessorId: 'id-1', description: 'd' }
const peerNamed = (peer: string) => ({ service: '', node: '', peer })

export const peerSilenceStory: readonly Command[] = [
  ...['east', 'west'].map((peer) => changeTable(silenceTable, [{ put: { ...peerNamed(peer), ...origin } }])),
  changeTable(silenceTable, [{ put: { ...peerNamed('east'), service: 'mail', ...origin } }]),
  changeTable(silenceTable, [{ delete: silenceKey(peerNamed('WEST')) }]),
]
