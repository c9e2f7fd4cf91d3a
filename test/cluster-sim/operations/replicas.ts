/** A bad release of a service with several replicas. */
import type { Run } from '../run.ts'
import { services, type Instance, type Service } from '../truth/instance.ts'
import { routine, seconds } from './operation.ts'
import { awaitFailure, canRun, removeFromCatalog } from './services.ts'

const replicas = 5
const outageMs = 70_000

const schedulers = {
  'keeps-ids': 'they keep their IDs',
  'changes-ids': 'they get new IDs',
  'reports-crashes': 'they get new IDs, and each crash is reported to the catalog',
}

export const replicaOperations = {
  'crash-replicas': routine({
    draw: (dice) => ({
      service: dice.pick(services),
      hasCanary: dice.chance(0.5),
      scheduler: dice.pick(['keeps-ids', 'changes-ids', 'reports-crashes']),
      lifeMs: dice.pick([2_000, 8_000, 18_000]),
    }),
    async perform(run, { service, hasCanary, scheduler, lifeMs }, tell) {
      const { programs, world, settings } = run
      if (run.hasHappened('crash-replicas') || settings.probes === 'slow') return
      tell(`${service} is scaled to ${replicas} replicas`)
      const instances = await scale(run, service)
      if (hasCanary && instances[0]) {
        tell(`the canary ${instances[0].name} fails three times`)
        await flap(run, instances[0])
      }
      tell(
        `the replicas of ${service} crash out of step, and restart every ${seconds(lifeMs)} without getting healthy; ${schedulers[scheduler]}`,
      )
      const untilMs = world.nowMs + outageMs
      const loop = async (instance: Instance, at: number): Promise<void> => {
        await world.sleep((at * lifeMs) / instances.length)
        await crashLoop(run, instance, { untilMs, lifeMs, scheduler })
      }
      await Promise.all(instances.map(loop))
      programs.crashLooping.delete(service)
      tell(`the release of ${service} is rolled back`)
    },
  }),
}

async function scale(run: Run, service: Service): Promise<Instance[]> {
  const running = (): Instance[] => run.programs.of('east', service).filter(canRun)
  for (let count = running().length; count < replicas; count++) {
    const host = await run.cluster.find(count % 2 === 0 ? 'a' : 'b')
    if (host?.machine.isOn) run.programs.deploy(service, host, 0)
  }
  await run.until(20_000, () => running().every(({ hasPassed }) => hasPassed))
  return running()
}

async function flap(run: Run, instance: Instance): Promise<void> {
  for (let round = 0; round < 3 && canRun(instance); round++) {
    instance.change({ program: 'failing' })
    await awaitFailure(run, instance)
    if (canRun(instance)) instance.change({ program: 'healthy' })
    await run.world.sleep(7_000)
  }
}

interface Loop {
  readonly untilMs: number
  readonly lifeMs: number
  readonly scheduler: keyof typeof schedulers
}

async function crashLoop(run: Run, first: Instance, { untilMs, lifeMs, scheduler }: Loop): Promise<void> {
  const { programs, world } = run
  const { service, host } = first.definition
  for (let instance = first; canRun(instance); await world.sleep(lifeMs)) {
    const isKnown = await (scheduler === 'reports-crashes' ? reportCrash(instance) : failCheck(run, instance))
    if (isKnown && instance.hasPassed && !instance.reality.isInMaintenance) programs.crashLooping.add(service)
    if (!canRun(instance)) return
    programs.deregister(instance)
    if (!(await run.until(outageMs, () => instance.requests === 0)) || !host.machine.isOn) return
    instance = programs.define(service, host, scheduler === 'keeps-ids' ? instance : undefined)
    if (world.nowMs > untilMs) return programs.start(instance, 0)
    instance.change({ isRegistered: true })
    programs.publish(instance)
  }
}

async function failCheck(run: Run, instance: Instance): Promise<boolean> {
  const { id, host, check } = instance.definition
  instance.change({ program: 'dead' })
  if (check === 'ttl') await host.ask(`PUT /v1/agent/check/fail/service:${id}?note=crashed`)
  return awaitFailure(run, instance)
}

/** With the request of docs/monitoring.md, before any check has failed. */
function reportCrash(instance: Instance): Promise<boolean> {
  instance.change({ program: 'dead' })
  return removeFromCatalog(instance, '?cause=crashed&exit-code=1')
}
