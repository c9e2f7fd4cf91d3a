/**
 * Loaded into each server by `bench/trace.ts`, in front of the unchanged product. It wraps some methods, records when they
 * run, and counts what the process does. Each SIGWINCH writes what was recorded since the last one.
 */
import { subscribe } from 'node:diagnostics_channel'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import { Outbox } from '../../src/agent/link/outbox.ts'
import { StreamedBodies } from '../../src/agent/link/streamed-bodies.ts'
import { ServerRegistry } from '../../src/server/registry.ts'
import { Log } from '../../src/raft/core/log.ts'
import { DiskLog } from '../../src/raft/store/disk-log.ts'
import { GrpcPeerTransport } from '../../src/raft/transport/grpc-transport.ts'
import { OutgoingStream } from '../../src/rpc/outgoing-stream.ts'
import { StateStore } from '../../src/state/store.ts'
import type { Counts, Mark, Recorded } from './recorded.ts'

/** More than one second of a single writer needs. Under load only the counts are used. */
const marksMax = 200_000

let marks: Mark[] = []
let messages = 0

function mark(name: string): void {
  if (marks.length < marksMax) marks.push([name, Number(process.hrtime.bigint()) / 1_000])
}

type Method = (...args: never[]) => unknown

/** Calls `before` with the arguments of each call, and `after` when it has returned or its promise has resolved. */
function wrap<Class>(
  { prototype }: { readonly prototype: Class },
  name: keyof Class,
  { before, after }: { readonly before?: Method; readonly after?: () => void },
): void {
  const original = prototype[name] as (this: Class, ...args: unknown[]) => unknown
  const wrapped = function (this: Class, ...args: unknown[]): unknown {
    before?.(...(args as never[]))
    const result = original.apply(this, args)
    if (result instanceof Promise && after) void result.then(after)
    else after?.()
    return result
  }
  prototype[name] = wrapped as Class[keyof Class]
}

subscribe('http.server.request.start', () => mark('request'))
subscribe('http.server.response.finish', () => mark('response'))
wrap(ServerRegistry, 'write', { before: () => mark('command') })
wrap(Log, 'append', { before: () => mark('append') })
wrap(Log, 'commitTo', { before: (index: number) => index > 0 && mark('commit') })
wrap(GrpcPeerTransport, 'send', {
  before: (_to: never, _address: never, sent: readonly { readonly kind: string }[]) =>
    sent.forEach(({ kind }) => mark(`send ${kind}`)),
})
wrap(DiskLog, 'persist', { before: () => mark('write'), after: () => mark('written') })
wrap(StateStore, 'apply', { before: () => mark('apply') })
wrap(Outbox, 'addWithBody', { before: () => mark('link send') })
wrap(StreamedBodies, 'receive', { before: () => mark('link receive') })
wrap(OutgoingStream, 'write', { before: () => messages++ })

function countsNow(): Counts {
  const { user, system } = process.cpuUsage()
  const { voluntaryContextSwitches: waits } = process.resourceUsage()
  const { loopCount: turns } = performance.nodeTiming.uvMetricsInfo
  const { total_allocated_bytes: allocated } = getHeapStatistics() as unknown as Record<string, number>
  return { cpuUs: user + system, waits, turns, messages, allocatedBytes: allocated ?? Number.NaN }
}

let countsBefore = countsNow()
process.on('SIGWINCH', () => {
  const counts = countsNow()
  const recorded: Recorded = { before: countsBefore, counts, marks }
  const file = join(process.env['PROCONSUL_TRACE'] ?? '.', String(process.pid))
  writeFileSync(`${file}.new`, JSON.stringify(recorded))
  renameSync(`${file}.new`, `${file}.json`)
  marks = []
  countsBefore = countsNow()
})
