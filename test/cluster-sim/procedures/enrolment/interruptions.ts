/** A fault hits the host or the leader at every step of an enrolment, and any agent during an operator's work. */
import { expect } from 'vitest'
import { newClusterKey } from '../../../../src/features/enrolment/cluster-key.ts'
import { until } from '../../host/sample-cluster.ts'
import type { Agent, Procedure, Site } from '../site.ts'
import { Secured } from './secured.ts'

/** Returns a function that repairs it. */
type Fault = (agent: Agent, others: readonly Agent[], site: Site) => () => void

const faults: Readonly<Record<string, Fault>> = {
  'is killed'(agent) {
    void agent.stop()
    return () => agent.start()
  },
  'loses power'(agent) {
    agent.machine.powerOff()
    return () => (agent.machine.powerOn(), agent.start())
  },
  'is cut off'({ machine }, others, { world: { network } }) {
    const undos = others.flatMap((other) => [
      network.cut(machine, other.machine),
      network.cut(other.machine, machine),
    ])
    return () => undos.forEach((undo) => undo())
  },
}

type Sign = (host: Agent, site: Site) => boolean

const hasWritten =
  (path: string): Sign =>
  ({ machine }) =>
    machine.disk.exists(`/data/host${path}`)

const isCommitted: Sign = ({ name }, { log }) =>
  log.some((line) => line.includes(`enrolled a host: node=${name} `))

/** A fault comes at a random time within `withinMs`, which begin `afterMs` after the sign. */
const steps: Readonly<Record<string, { sign: Sign; afterMs?: number; withinMs: number }>> = {
  'saves-key': { sign: hasWritten(''), withinMs: 4 },
  connects: { sign: hasWritten('/key.pem'), withinMs: 25 },
  asks: { sign: hasWritten('/key.pem'), afterMs: 25, withinMs: 30 },
  waits: { sign: hasWritten('/key.pem'), afterMs: 55, withinMs: 30 },
  'waits-longer': { sign: hasWritten('/key.pem'), afterMs: 85, withinMs: 30 },
  'is-answered': { sign: isCommitted, withinMs: 0 },
  'saves-answer': { sign: isCommitted, afterMs: 5, withinMs: 12 },
  joins: { sign: hasWritten('/enrolment.json'), withinMs: 20 },
}

const interrupt =
  (victim: 'host' | 'leader', fault: Fault): Procedure =>
  async (site) => {
    const { world } = site
    const cluster = await Secured.found(site)
    world.network.latencyMs = 2
    // So that a commit takes about as long as the two steps that wait for it.
    for (const { machine } of cluster.servers) machine.disk.slowDown(25)
    for (const [at, [name, { sign, afterMs = 0, withinMs }]] of Object.entries(steps).entries()) {
      const [leader, invitation] = [await cluster.leader(), await cluster.invite()]
      const host = cluster.host(name, 10 + at, invitation).start()
      host.machine.disk.slowDown(4)
      for (const endMs = world.nowMs + 20_000; !sign(host, site); await world.sleep(1))
        expect(world.nowMs, name).toBeLessThan(endMs)
      await world.sleep(afterMs + withinMs * Math.random())
      const target = victim === 'host' ? host : leader
      const others = [host, ...cluster.servers].filter((each) => each !== target)
      const repair = fault(target, others, site)
      await world.sleep(500 + 6_000 * Math.random())
      repair()
      await cluster.serves(host, ...cluster.servers)
      await cluster.hasHosts(name)
      expect(await cluster.usesOf(invitation)).toBe(1)
      await cluster.call(`DELETE host/${name}`)
      await host.exits('was removed')
    }
  }

const pick = <T>(all: readonly T[]): T => all[Math.floor(Math.random() * all.length)] as T

/** One server and one host at a time have a fault. The operator repeats whatever fails. */
const operateDuringFaults: Procedure = async (site) => {
  const { world } = site
  const cluster = await Secured.found(site)
  const invitation = await cluster.invite({ Uses: 9 })
  const stolen = await cluster.enrol('stolen', 9, invitation)
  const hosts = [await cluster.enrol('h10', 10)]
  const disturb = (group: readonly Agent[]) =>
    cluster.repeat(async () => {
      const target = pick(group)
      const others = [...hosts, ...cluster.servers].filter((each) => each !== target)
      const repair = pick(Object.values(faults))(target, others, site)
      await world.sleep(100 + 8_000 * Math.random())
      repair()
      await world.sleep(3_000 * Math.random())
    })
  const insist = (what: string, act: () => Promise<unknown>): Promise<void> =>
    until(world, what, () => act().then(() => true))
  const enrol = async (at: number): Promise<void> => {
    await insist('an invitation', async () =>
      hosts.push(cluster.host(`h${at}`, at, await cluster.invite()).start()),
    )
    await insist('its row', () => cluster.call(`GET host/h${at}`))
  }
  stolen.machine.powerOff()
  const ends = [disturb(cluster.servers), disturb(hosts)]
  const [key, old] = [newClusterKey(), cluster.keys[0] as string]
  await enrol(11)
  await insist('the removal', () => cluster.call('DELETE host/stolen?stolen'))
  await enrol(12)
  await cluster.giveKeys([key, old])
  await enrol(13)
  await cluster.reaches('added')
  await cluster.giveKeys([key])
  await cluster.reaches('settled')
  await enrol(14)
  for (const end of ends) await end()
  await cluster.serves(...hosts, ...cluster.servers)
  await cluster.hasHosts('h10 h11 h12 h13 h14')
}

export const interruptions: Readonly<Record<string, Procedure>> = {
  ...Object.fromEntries(
    (['host', 'leader'] as const).flatMap((victim) =>
      Object.entries(faults).map(([what, fault]) => [
        `a host gets one row, one token and one use if the ${victim} ${what} meanwhile`,
        interrupt(victim, fault),
      ]),
    ),
  ),
  'hosts enrol, one is stolen and the key is replaced during random faults': operateDuringFaults,
}
