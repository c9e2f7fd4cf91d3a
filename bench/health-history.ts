/**
 * Measures what the history of health adds to applying a registration, in microseconds of processor time on each server, and
 * the longest pause for an eviction. Both states get the same entries in turns, so that noise affects them alike.
 *
 *     node bench/health-history.ts
 */
import { historyEntries } from '../src/features/history/tables.ts'
import { evict } from '../src/features/history/eviction.ts'
import { decodeCommand, encodeCommand, type Command } from '../src/state/index.ts'
import { aCheck, aNode, aService } from '../test/state/builders.ts'
import { newStore } from '../test/support/new-store.ts'

const atOnce = 5_000
const rounds = 30
const bytesMax = 16 * 1_048_576

function cpuUs(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}

function registration(instance: number, output: string, isFailing: boolean): Command {
  const service = aService({ id: `s-${instance}`, name: `service-${instance % 100}` })
  const status = isFailing ? 'critical' : 'passing'
  const checks = [aCheck({ id: `c-${instance}`, serviceId: service.id, output, status })]
  return {
    type: 'register',
    node: aNode({ name: `node-${instance % 1_000}` }),
    skipNodeUpdate: true,
    service,
    checks,
  }
}

const workloads: Readonly<Record<string, (count: number) => Command>> = {
  'another output': (count) => registration(count % 10_000, `200 OK, ${count}`, false),
  'another status': (count) => registration(count % 10_000, `200 OK, ${count}`, count % 20_000 >= 10_000),
  'a new instance': (count) => registration(count, '200 OK', false),
}

function measure(commandAt: (count: number) => Command): string {
  const sides = [0, bytesMax].map((limit) => {
    const state = newStore()
    state.apply(2, { type: 'limit-health-history', bytesMax: limit }, 1)
    return { state, index: 2, spentUs: 0 }
  })
  for (let round = 0; round < rounds; round++) {
    const commands = Array.from({ length: atOnce }, (_, at) => commandAt(round * atOnce + at))
    const entries = commands.map((command) => encodeCommand(command, 1))
    for (const side of round % 2 ? sides : sides.toReversed()) {
      const beganUs = cpuUs()
      for (const entry of entries) side.state.apply(++side.index, decodeCommand(entry), 1_700_000_000 + round)
      side.state.flush()
      if (round >= rounds / 3) side.spentUs += cpuUs() - beganUs
    }
  }
  const kept = sides[1]?.state.store(historyEntries).current().after(0) ?? []
  const beganUs = cpuUs()
  evict(kept, bytesMax * 0.75)
  const evictionMs = (cpuUs() - beganUs) / 1_000
  const each = sides.map(({ spentUs }) => spentUs / atOnce / ((rounds * 2) / 3))
  return [...each, evictionMs].map((value) => value.toFixed(1)).join(' | ')
}

console.log(
  '| Registration with | Without history, µs | With history, µs | Eviction, ms |\n| --- | --- | --- | --- |',
)
for (const [name, commandAt] of Object.entries(workloads)) console.log(`| ${name} | ${measure(commandAt)} |`)
