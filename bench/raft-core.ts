/**
 * Measures the Raft core alone: three servers in one thread, whose messages and disk writes arrive immediately.
 *
 *     node scripts/run.mjs bench/raft-core.ts [--seconds=1]
 */
import { seededRandom } from '../src/base/random.ts'
import { createRaftCore } from '../src/raft/core/core.ts'
import {
  EntryType,
  type Envelope,
  type LogIndex,
  type RaftCore,
  type ServerId,
} from '../src/raft/core/types.ts'
import { coreSettings } from '../src/raft/driver/core-start.ts'

const given = process.argv.find((argument) => argument.startsWith('--seconds='))
const seconds = Number(given?.slice('--seconds='.length) ?? 1)
const batches = [1, 16, 64, 256, 1_024]
const data = Buffer.alloc(128, 'x')
const appliedBytesMax = 1_048_576

interface Peer {
  readonly id: ServerId
  readonly core: RaftCore
  inbox: { readonly from: ServerId; readonly message: Envelope['message'] }[]
  applied: LogIndex
}

function makePeers(): ReadonlyMap<ServerId, Peer> {
  const configuration = { servers: ['a', 'b', 'c'].map((id) => ({ id, address: id, voter: true })) }
  const peers = configuration.servers.map(({ id }, at): Peer => {
    const core = createRaftCore({
      id,
      hard: { term: 0, votedFor: undefined },
      configuration,
      previousConfiguration: configuration,
      beforeIndex: 0,
      beforeTerm: 0,
      tail: [],
      commit: 0,
      settings: coreSettings({ id, multiplier: 1 }),
      random: seededRandom(at + 1),
    })
    return { id, core, inbox: [], applied: 0 }
  })
  return new Map(peers.map((peer) => [peer.id, peer]))
}

/** The work of a driver in one turn, without disk, network and state machine. */
function pump(peers: ReadonlyMap<ServerId, Peer>, peer: Peer): void {
  const { id, core } = peer
  const letters = peer.inbox
  peer.inbox = []
  for (const { from, message } of letters) core.step(from, message)
  const send = ({ to, message }: Envelope): void => void peers.get(to)?.inbox.push({ from: id, message })
  for (let isWriting = true; isWriting;) {
    const { send: now, persist, commit } = core.takeEffects()
    now.forEach(send)
    if (persist) core.persisted(persist.seq)
    persist?.after.forEach(send)
    isWriting = persist !== undefined
    while (peer.applied < commit) peer.applied += core.entries(peer.applied + 1, appliedBytesMax)?.length ?? 0
  }
}

/** Runs until there are no more messages. */
function settle(peers: ReadonlyMap<ServerId, Peer>): void {
  do for (const peer of peers.values()) pump(peers, peer)
  while ([...peers.values()].some(({ inbox }) => inbox.length > 0))
}

/** A row of the table. */
function measure(batch: number): string {
  const peers = makePeers()
  const leader = peers.get('a') as Peer
  let nowMs = 0
  const tick = (): void => {
    leader.core.tick(nowMs)
    settle(peers)
    nowMs += 25
  }
  while (leader.core.status().role !== 'leader') tick()
  const beganAtMs = performance.now()
  let [entries, passedMs] = [0, 0]
  while (passedMs < seconds * 1_000) {
    for (let count = 0; count < batch; count++) leader.core.propose(EntryType.command, data)
    settle(peers)
    entries += batch
    passedMs = performance.now() - beganAtMs
  }
  // Followers learn of the last commit with the next heartbeat.
  for (let count = 0; count < 10; count++) tick()
  const missing = [...peers.values()].filter(({ applied }) => applied !== entries + 1)
  if (missing.length > 0) throw new Error(`${missing.length} servers did not receive all ${entries} entries`)
  const perSecond = Math.round((entries / passedMs) * 1_000).toLocaleString('en')
  return `| ${batch} | ${perSecond} | ${Math.round((passedMs * 1e6) / entries).toLocaleString('en')} |`
}

// Warms up the compiler before measuring.
for (const batch of batches) measure(batch)
console.log(`Node.js ${process.version}, entries of ${data.length} bytes, committed by three servers\n`)
console.log('| Entries a turn | Entries/s | ns an entry |\n| --- | --- | --- |')
for (const batch of batches) console.log(measure(batch))
