import { shuffle, type Random } from '../../src/base/random.ts'
import type { Agent } from './agent.ts'
import { isWhole } from './group.ts'

export interface Fault {
  readonly what: string
  strike(): Promise<void>
  heal(): Promise<void>
}

export interface Targets {
  readonly servers: readonly Agent[]
  /** Servers and clients. */
  readonly agents: readonly Agent[]
  readonly random: Random
}

type DrawFault = (targets: Targets) => Fault

const namesOf = (agents: readonly Agent[]): string => agents.map(({ host }) => host.name).join(', ')

async function each(agents: readonly Agent[], act: (agent: Agent) => Promise<void>): Promise<void> {
  await Promise.all(agents.map(act))
}

/** Chooses at least one agent, and sometimes all. */
function some({ agents, random }: Targets): Agent[] {
  return shuffle([...agents], random).slice(0, 1 + random.below(agents.length))
}

/** Chooses at least one agent, but not all. */
function oneSide({ agents, random }: Targets): ReadonlySet<Agent> {
  return new Set(shuffle([...agents], random).slice(0, 1 + random.below(agents.length - 1)))
}

const kill: DrawFault = (targets) => {
  const victims = some(targets)
  return {
    what: `kill -9 ${namesOf(victims)}`,
    strike: () => each(victims, (agent) => agent.stop('SIGKILL')),
    heal: async () => victims.forEach((agent) => agent.start()),
  }
}

const pause: DrawFault = (targets) => {
  const victims = some(targets)
  return {
    what: `pause ${namesOf(victims)}`,
    strike: async () => victims.forEach((agent) => agent.pause()),
    heal: async () => victims.forEach((agent) => agent.resume()),
  }
}

const fullDisk: DrawFault = ({ servers, random }) => {
  const victims = random.below(3) === 0 ? servers : [servers[random.below(servers.length)] as Agent]
  return {
    what: `fill the disk of ${namesOf(victims)}`,
    strike: () => each(victims, (agent) => agent.fillDisk()),
    heal: () => each(victims, (agent) => agent.clearDisk()),
  }
}

const damagedLog: DrawFault = ({ servers, random }) => {
  const victim = servers[random.below(servers.length)] as Agent
  const isCut = random.below(2) === 0
  const damage = (used: Buffer): Buffer => {
    const at = random.below(used.length)
    return isCut ? used.subarray(0, at) : used.fill(used.readUInt8(at) ^ 4, at, at + 1)
  }
  return {
    what: `kill -9 ${victim.host.name} and ${isCut ? 'cut' : 'flip a bit in'} its log`,
    strike: () => victim.damageLog(damage),
    heal: () => victim.repaired(),
  }
}

const rollingRestart: DrawFault = ({ servers }) => ({
  what: 'restart the servers one by one',
  async strike() {
    for (const server of servers) {
      await server.stop('SIGTERM')
      server.start()
      await server.answers()
    }
  },
  heal: () => Promise.resolve(),
})

const wipe: DrawFault = ({ servers, random }) => {
  const victim = servers[random.below(servers.length)] as Agent
  return {
    what: `kill -9 ${victim.host.name} and delete its data`,
    strike: () => victim.wipe(),
    heal: () => Promise.resolve(),
  }
}

/** `isCut` returns whether packets from one agent to another are dropped. */
function cut({ agents }: Targets, what: string, isCut: (from: Agent, to: Agent) => boolean): Fault {
  const unheardBy = (to: Agent) => agents.filter((from) => from !== to && isCut(from, to))
  const told = agents.flatMap((to) => {
    const unheard = unheardBy(to)
    return unheard.length > 0 ? [`${to.host.name} does not hear ${namesOf(unheard)}`] : []
  })
  return {
    what: `${what}: ${told.join('; ')}`,
    strike: () => each(agents, (to) => to.host.drop(unheardBy(to).map(({ host }) => `-s ${host.address}`))),
    heal: () => each(agents, ({ host }) => host.drop([])),
  }
}

const partition: DrawFault = (targets) => {
  const side = oneSide(targets)
  return cut(targets, 'partition', (from, to) => side.has(from) !== side.has(to))
}

const oneWayCut: DrawFault = (targets) => {
  const side = oneSide(targets)
  return cut(targets, 'one-way cut', (from, to) => side.has(from) && !side.has(to))
}

/** Each agent loses contact with different others, so their views of the network differ. */
const partialCut: DrawFault = (targets) => {
  const cuts = new Map(targets.agents.map((to) => [to, oneSide(targets)]))
  return cut(targets, 'partial cut', (from, to) => cuts.get(to)?.has(from) ?? false)
}

const loss: DrawFault = (targets) => {
  const victims = some(targets)
  const share = (0.05 + targets.random.next() * 0.25).toFixed(2)
  return {
    what: `lose ${share} of the packets to ${namesOf(victims)}`,
    strike: () =>
      each(victims, ({ host }) => host.drop([`-m statistic --mode random --probability ${share}`])),
    heal: () => each(victims, ({ host }) => host.drop([])),
  }
}

const slowLink: DrawFault = (targets) => {
  const victims = some(targets)
  const kbitPerSecond = 100 + targets.random.below(900)
  return {
    what: `only ${kbitPerSecond} kbit/s from ${namesOf(victims)}`,
    strike: () => each(victims, ({ host }) => host.limitRate(kbitPerSecond)),
    heal: () => each(victims, ({ host }) => host.unlimitRate()),
  }
}

const ofProcesses = [kill, kill, pause, pause, fullDisk, rollingRestart]
const ofNetwork = [partition, partition, oneWayCut, partialCut, loss, slowLink]

/**
 * Chooses faults of processes, of the network, or both at the same time. A server loses its data only while
 * all others have theirs. The next faults then happen while its successor is still catching up.
 */
export async function drawFaults(targets: Targets): Promise<readonly Fault[]> {
  const { random, servers } = targets
  const draw = (kinds: readonly DrawFault[]) => (kinds[random.below(kinds.length)] as DrawFault)(targets)
  if (random.below(3) === 0 && (await isWhole(servers))) return [draw([wipe, damagedLog])]
  const dice = random.below(3)
  if (dice === 0) return [draw(ofProcesses)]
  return dice === 1 ? [draw(ofNetwork)] : [draw(ofNetwork), draw(ofProcesses)]
}
