/** Wraps the components of Raft to measure them, because Raft itself has no metrics. */
import type { Clock } from '../../base/clock.ts'
import type { Meter, Metrics } from '../../domain/metrics.ts'
import type { PeerTransport, SnapshotStore, StateMachine } from '../../raft/index.ts'

interface Tools {
  readonly metrics: Metrics
  readonly clock: Clock
}

export function measuredMachine(machine: StateMachine, { metrics, clock }: Tools): StateMachine {
  const applies = metrics.meter('raft.fsm.apply')
  const restores = metrics.meter('raft.fsm.restore')
  let applied = 0
  let appliedAtOnce = 0
  let lastRestoreMs = 0
  metrics.gauge('raft.commitNumLogs', () => appliedAtOnce)
  metrics.gauge('raft.fsm.lastRestoreDuration', () => lastRestoreMs)
  return {
    apply(index, data) {
      const beganMs = clock.nowMs()
      const result = machine.apply(index, data)
      applies.add(clock.nowMs() - beganMs)
      applied++
      return result
    },
    flush() {
      machine.flush()
      appliedAtOnce = applied
      applied = 0
    },
    snapshot: () => machine.snapshot(),
    restore(origin) {
      const beganMs = clock.nowMs()
      const restore = machine.restore(origin)
      return {
        add: (chunk) => restore.add(chunk),
        finish(index) {
          restore.finish(index)
          lastRestoreMs = clock.nowMs() - beganMs
          restores.add(lastRestoreMs)
        },
      }
    },
  }
}

export function measuredTransport(transport: PeerTransport, { metrics, clock }: Tools): PeerTransport {
  const entries = metrics.meter('raft.replication.appendEntries.logs')
  const sent = metrics.meter('raft.replication.installSnapshot')
  const received = metrics.meter('raft.rpc.installSnapshot')
  return {
    send(to, address, messages) {
      for (const message of messages) if (message.kind === 'append') entries.add(message.entries.length)
      transport.send(to, address, messages)
    },
    start: (handlers) =>
      transport.start({
        ...handlers,
        onSnapshot: (from, snapshot) => timed(received, clock, () => handlers.onSnapshot(from, snapshot)),
      }),
    sendSnapshot: (to, address, snapshot) =>
      timed(sent, clock, () => transport.sendSnapshot(to, address, snapshot)),
    close: () => transport.close(),
  }
}

export function measuredSnapshots(snapshots: SnapshotStore, { metrics, clock }: Tools): SnapshotStore {
  const writes = metrics.meter('raft.snapshot.persist')
  return {
    newest: () => snapshots.newest(),
    read: (snapshot) => snapshots.read(snapshot),
    makeRoom: () => snapshots.makeRoom(),
    clear: () => snapshots.clear(),
    write: (meta, content) => timed(writes, clock, () => snapshots.write(meta, content)),
  }
}

/** Failures are not measured, because they may end immediately. */
async function timed<T>(meter: Meter, clock: Clock, run: () => Promise<T>): Promise<T> {
  const beganMs = clock.nowMs()
  const result = await run()
  meter.add(clock.nowMs() - beganMs)
  return result
}
