/** What happens to the instances of services, and to the receiver of their alarms. */
import type { Dice } from '../../model/run/dice.ts'
import type { Run } from '../run.ts'
import { services, type Instance, type Service } from '../truth/instance.ts'
import { tagsOf } from '../users/programs.ts'
import { drawDuration, fault, routine, seconds, type Operation, type Tell } from './operation.ts'

interface Choice {
  readonly service: Service
  /** Of the registered instances, counted round. */
  readonly number: number
}

const drawChoice = (dice: Dice): Choice => ({ service: dice.pick(services), number: dice.pick([0, 1, 2]) })
const drawWarmUp = (dice: Dice): number => dice.pick([0, 0, 6_000, 20_000])

/** An operation on an instance whose host is on. */
function onInstance<Own extends object>(
  draw: (dice: Dice) => Own,
  perform: (run: Run, instance: Instance, parameters: Own, tell: Tell) => Promise<void> | void,
): Operation<Choice & Own> {
  return routine({
    draw: (dice) => ({ ...drawChoice(dice), ...draw(dice) }),
    async perform(run, parameters, tell) {
      const own = run.programs
        .registered()
        .filter(({ definition }) => definition.service === parameters.service && definition.host.machine.isOn)
      const instance = own[parameters.number % own.length]
      if (instance) await perform(run, instance, parameters, tell)
    },
  })
}

export const canRun = ({ reality, definition }: Instance): boolean =>
  reality.isRegistered && definition.host.machine.isOn

async function crash(run: Run, instance: Instance, forMs: number, warmUpMs: number): Promise<void> {
  instance.change({ program: 'dead' })
  await run.world.sleep(forMs)
  if (canRun(instance)) await run.programs.start(instance, warmUpMs)
}

/** Resolves with whether its agent reports it as critical. */
export function awaitFailure(run: Run, { definition: { id, host } }: Instance): Promise<boolean> {
  return run.until(
    20_000,
    async () => (await host.ask(`GET /v1/agent/health/service/id/${id}`)).status === 503,
  )
}

/** Resolves with whether that was acknowledged. */
export async function removeFromCatalog(instance: Instance, query = ''): Promise<boolean> {
  const { id, host } = instance.definition
  instance.requests++
  instance.recall(['absent'])
  const { status } = await host.ask(`PUT /v1/catalog/deregister${query}`, {
    body: { Node: host.name, ServiceID: id },
  })
  if (status !== 200) instance.hasRemovalInDoubt = true
  instance.requests--
  instance.recall(['absent'])
  return status === 200
}

async function judgeTags(run: Run, instance: Instance): Promise<void> {
  const { service, address, host } = instance.definition
  const rows = await host.get<{ ServiceAddress: string; ServiceTags: string[] }[]>(
    `/v1/catalog/service/${service}`,
  )
  const tags = rows?.find(({ ServiceAddress }) => ServiceAddress === address)?.ServiceTags.join()
  if (tags !== undefined && instance.isKnownInCatalog && tags !== tagsOf(instance).join())
    run.fail('latest-tags', `${instance.name} is listed with ${tags} instead of ${tagsOf(instance).join()}`, [
      host,
    ])
}

export const serviceOperations = {
  deploy: routine({
    draw: (dice) => ({
      service: dice.pick(services),
      host: dice.pick(['a', 'a', 'b', 'b', 'last-server']),
      warmUpMs: drawWarmUp(dice),
    }),
    async perform(run, { service, host, warmUpMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent?.machine.isOn) return
      tell(
        `${run.programs.deploy(service, agent, warmUpMs).name} is deployed, and warms up for ${seconds(warmUpMs)}`,
      )
      await run.world.sleep(warmUpMs)
    },
  }),

  deregister: onInstance(
    () => ({}),
    (run, instance, _, tell) => {
      tell(`${instance.name} is deregistered`)
      run.programs.deregister(instance)
    },
  ),

  'remove-from-catalog': onInstance(
    () => ({}),
    async (_run, instance, _, tell) => {
      tell(
        `an operator removes ${instance.name} from the catalog, but not from its agent`,
        instance.definition.host,
      )
      await removeFromCatalog(instance)
    },
  ),

  move: onInstance(
    (dice) => ({ warmUpMs: drawWarmUp(dice) }),
    async (run, instance, { warmUpMs }, tell) => {
      const { service, host } = instance.definition
      const { address } = run.programs.deploy(service, host, warmUpMs, instance).definition
      tell(`${instance.name} registers with the address ${address}, and warms up for ${seconds(warmUpMs)}`)
      await run.world.sleep(warmUpMs)
    },
  ),

  'fail-check': onInstance(
    (dice) => ({ forMs: drawDuration(dice) }),
    async (run, instance, { forMs }, tell) => {
      if (instance.reality.program !== 'healthy') return
      tell(`${instance.name} fails its check for ${seconds(forMs)}`)
      instance.change({ program: 'failing' })
      await run.world.sleep(forMs)
      if (canRun(instance) && (instance as Instance).reality.program === 'failing')
        instance.change({ program: 'healthy' })
    },
  ),

  crash: onInstance(
    (dice) => ({ forMs: drawDuration(dice), warmUpMs: drawWarmUp(dice) }),
    (run, instance, { forMs, warmUpMs }, tell) => {
      tell(
        `${instance.name} crashes, restarts after ${seconds(forMs)}, and warms up for ${seconds(warmUpMs)}`,
      )
      return crash(run, instance, forMs, warmUpMs)
    },
  ),

  'crash-for-good': onInstance(
    (dice) => ({ deregisterAfterMs: dice.pick([0, 15_000, 15_000]) }),
    async (run, instance, { deregisterAfterMs }, tell) => {
      tell(
        `${instance.name} crashes for good${deregisterAfterMs > 0 ? `, and is deregistered after ${seconds(deregisterAfterMs)}` : ''}`,
      )
      instance.change({ program: 'dead' })
      await run.world.sleep(deregisterAfterMs)
      if (deregisterAfterMs > 0 && canRun(instance)) run.programs.deregister(instance)
    },
  ),

  'restart-loop': onInstance(
    (dice) => ({
      rounds: dice.pick([3, 6]),
      downMs: dice.pick([3_000, 11_000]),
      upMs: dice.pick([1_000, 6_000]),
    }),
    async (run, instance, { rounds, downMs, upMs }, tell) => {
      tell(`${instance.name} crashes ${rounds} times, each for ${seconds(downMs)} after ${seconds(upMs)}`)
      for (let round = 0; round < rounds; round++) {
        await crash(run, instance, downMs, 0)
        await run.world.sleep(upMs)
      }
    },
  ),

  'replace-loop': onInstance(
    () => ({}),
    async (run, { definition: { service, host } }, _, tell) => {
      if (run.settings.probes === 'slow') return
      tell(
        `a scheduler starts ${service} on ${host.name} four times under new IDs, and removes each instance when it fails`,
      )
      const { intervalMs } = run.programs.schedule
      const startMs = run.world.nowMs
      let losses = 0
      for (let round = 0; round < 4 && host.machine.isOn; round++) {
        const instance = run.programs.deploy(service, host, 0)
        await run.world.sleep(intervalMs + 1_000)
        instance.change({ program: 'dead' })
        await awaitFailure(run, instance)
        await run.world.sleep(2_000)
        if (!canRun(instance)) return
        if (!instance.reality.isInMaintenance) losses++
        run.programs.deregister(instance)
      }
      if (losses === 4 && host.datacenter === 'east') await run.receiver.expectAlarm(service, startMs)
    },
  ),

  maintain: onInstance(
    (dice) => ({ forMs: drawDuration(dice) }),
    async (run, instance, { forMs }, tell) => {
      tell(`${instance.name} is in maintenance for ${seconds(forMs)}`)
      const set = (each: Instance, isInMaintenance: boolean): void => {
        each.change({ isInMaintenance })
        run.programs.publish(each)
      }
      set(instance, true)
      await run.world.sleep(forMs)
      // It may have moved meanwhile.
      for (const each of run.programs.registered())
        if (each.definition.id === instance.definition.id) set(each, false)
    },
  ),

  retag: onInstance(
    () => ({}),
    async (run, instance, _, tell) => {
      tell(`${instance.name} registers with one more tag, and then without it`)
      for (const isCanary of [true, false]) {
        if (!canRun(instance)) return
        instance.change({ isCanary })
        run.programs.publish(instance)
        if (await run.until(60_000, () => instance.isKnownInCatalog)) await judgeTags(run, instance)
      }
    },
  ),

  'write-burst': routine({
    // The largest makes the servers take two snapshots, and compact their logs.
    draw: (dice) =>
      dice.pick([
        { count: 40, bytes: 10 },
        { count: 40, bytes: 3_000 },
        { count: 180, bytes: 300_000 },
      ]),
    perform(run, { count, bytes }, tell) {
      tell(`a program writes ${count} values of ${bytes} bytes`)
      return run.keys.writeMany(count, bytes)
    },
  }),

  'fail-receiver': fault({
    draw: (dice) => ({ forMs: drawDuration(dice), slowMs: dice.pick([0, 90_000]) }),
    async perform({ receiver, disruptions, world }, { forMs, slowMs }, tell) {
      tell(
        `the receiver answers with status 503 for ${seconds(forMs)}, and then slowly for ${seconds(slowMs)}`,
      )
      // The leader retries at least every 30 s.
      const end = disruptions.begin(['receiver'], { aftermathMs: 30_000 })
      receiver.faults++
      await world.sleep(forMs)
      receiver.faults--
      receiver.delayMs = 8_000
      await world.sleep(slowMs)
      receiver.delayMs = 0
      end()
    },
  }),
}
