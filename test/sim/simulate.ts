import { Client } from './client.ts'
import type { Host } from './host.ts'
import type { Scenario } from './scenario.ts'
import { World } from './world.ts'

/** Simulated time in which all healthy servers must have applied something new. */
const recoveryMsMax = 10_000
/** At multiplier 1. The network may still report earlier losses. After that, nothing may depose a leader. */
const settleMs = 1_100
/**
 * A leader that can send but not receive must notice that, and then
 * the others must notice that it stepped down.
 */
const successionMs = 3_000
/** A leader whose entries are lost waits for them before it gives way. */
const givingWayMs = 5_000
const calmMs = 2_000

export interface Outcome {
  readonly seed: number
  /** Undefined if no guarantee was violated. */
  readonly violation: string | undefined
  /** A fingerprint of the run: the same for the same seed and sources. */
  readonly trace: string
}

/**
 * Runs a period with faults, then one without. Safety is checked all the
 * time, progress and stability after the repair.
 */
export async function simulate(seed: number, scenario?: Partial<Scenario>): Promise<Outcome> {
  const world = new World(seed, scenario)
  const { heap, hosts, history, witness } = world
  for (const host of hosts) void host.start()
  for (let count = 0; count < world.scenario.clients; count++) new Client(world)
  const { lossRate, duplicateRate, reorderRate } = world.scenario
  await run(world, world.scenario.faultsMs)
  world.faultInjector.end()
  const healedMs = heap.nowMs
  await recover(world)
  await run(world, untilSettledMs(world))
  const { newestTerm } = witness
  for (const host of members(world)) void demandRead(world, host)
  await run(world, world.scenario.multiplier * calmMs)
  if (witness.newestTerm !== newestTerm) world.refute(`term ${newestTerm} ended, though nothing was wrong`)
  for (const { host, server, atMs } of world.unanswered) {
    const isOwed = host.server === server && atMs < healedMs && members(world).includes(host)
    if (isOwed) world.refute(`${host.id} never answered what it was asked at ${atMs} ms`)
  }
  history.judge()
  if (world.violation === undefined && world.oldCopies.goBack()) {
    await meetOtherHistory(world, { lossRate, duplicateRate, reorderRate })
  }
  const trace = `${heap.count} events, ${history.newest} entries, ${witness.newestTerm} terms`
  return { seed, violation: world.violation, trace }
}

/** A majority has gone back to old copies. It writes for a while, and then the others return. */
async function meetOtherHistory(world: World, unreliable: Partial<Scenario>): Promise<void> {
  const { hosts, oldCopies, random, scenario } = world
  await run(world, scenario.multiplier * (3_000 + 5_000 * random.next() ** 2))
  world.scenario = { ...scenario, ...unreliable }
  oldCopies.bringBackNewer()
  for (const host of hosts) keepReading(world, host)
  await run(world, scenario.multiplier * calmMs)
  world.scenario = scenario
  const states = hosts.map(({ machine }) => machine.state)
  const isOver = (): boolean =>
    hosts.every(({ server, machine }, at) => server?.isCaughtUp() && machine.state !== states[at]) &&
    hosts.every(({ machine }) => machine.state === hosts[0]?.machine.state)
  const untilMs = world.heap.nowMs + recoveryMsMax
  while (world.violation === undefined && world.heap.nowMs < untilMs && !isOver()) await run(world, 50)
  oldCopies.judge()
}

function keepReading(world: World, host: Host): void {
  const { server } = host
  const check = (): void => {
    if (host.server === server) world.oldCopies.read(host)
  }
  server?.readBarrier(calmMs).then(check, () => {})
  world.heap.after(world.scenario.multiplier * 100, () => keepReading(world, host))
}

/**
 * A leader that can only send still receives earlier messages, which `Network` may delay ten times as long.
 */
function untilSettledMs({ broken, scenario: { faults, multiplier, delayMs } }: World): number {
  if (broken.size === 0) return multiplier * settleMs
  const longestDelayMs = multiplier * 250 + 1.5 * delayMs
  return multiplier * (faults.includes('lost-packets') ? givingWayMs : successionMs) + 10 * longestDelayMs
}

/** Waits until every server has applied something that was proposed after the repair. */
async function recover(world: World): Promise<void> {
  const { heap, history, refute } = world
  const { newest } = history
  const untilMs = heap.nowMs + recoveryMsMax
  let isHelped = false
  const hasProgress = () =>
    world.replaced.size === 0 && members(world).every(({ machine }) => machine.applied > newest)
  while (world.violation === undefined && !hasProgress()) {
    if (heap.nowMs >= untilMs) refute(`no progress within ${recoveryMsMax} ms after all was healed`)
    if (!isHelped && heap.nowMs >= untilMs - recoveryMsMax / 2) isHelped = askLeader(world)
    await run(world, 50)
  }
}

/**
 * A single client may keep moving between two removed servers that refer to each other. So another client
 * writes at the leader. Returns false if there is none.
 */
function askLeader(world: World): boolean {
  const leader = members(world).find(({ server }) => server?.status().ready)
  if (leader) new Client(world, leader)
  return leader !== undefined
}

/** Every server must answer linearizable reads, not only the leader. */
async function demandRead(world: World, host: Host): Promise<void> {
  try {
    await host.server?.readBarrier((world.scenario.multiplier * calmMs) / 2)
  } catch (error) {
    world.refute(`${host.id} cannot read, though nothing is wrong: ${String(error)}`)
  }
}

/** Members according to the newest leader, or all servers if there is none, without those left broken. */
function members({ hosts, witness, broken }: World): readonly Host[] {
  const statuses = hosts.map(({ server }) => server?.status())
  const leader = statuses.find((status) => status?.ready && status.term === witness.newestTerm)
  const servers = leader?.configuration.servers
  const healed = hosts.filter((host) => !broken.has(host))
  return servers ? healed.filter(({ id }) => servers.some((server) => server.id === id)) : healed
}

const settled = Promise.resolve()

/** Runs one event at a time, with the promises that it settles, until the first violation. */
async function run(world: World, durationMs: number): Promise<void> {
  const untilMs = world.heap.nowMs + durationMs
  while (world.heap.nowMs < untilMs && world.violation === undefined) {
    world.heap.step()
    await settled
  }
}
