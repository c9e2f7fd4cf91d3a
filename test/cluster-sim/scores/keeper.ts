/** Compares DNS and the pager with what the programs really do, once a second. It knows no facts and no disruptions. */
import { lookUp } from '../cluster/dns.ts'
import type { Run } from '../run.ts'
import { services, type Instance, type Service } from '../truth/instance.ts'
import { nameOfRole } from '../users/database/database.ts'
import { roles } from '../users/database/member.ts'
import { Pager, type ServiceState } from './pager.ts'
import { patienceMs } from './scores.ts'

/** A name that is wrong for so many seconds gets a line in the story. */
const toldSeconds = 15

export function keepScores(run: Run): void {
  const pagers = new Map(services.map((service) => [service, new Pager(run.scores, run.world)]))
  const wrongSeconds = new Map<string, number>()
  const score = async (name: string, healthy: readonly string[]): Promise<void> => {
    const mistake = await scoreName(run, name, healthy)
    const before = wrongSeconds.get(name) ?? 0
    wrongSeconds.set(name, mistake ? before + 1 : 0)
    if (mistake && before === toldSeconds) run.tell(`${name} has been wrong for ${before} s: ${mistake}`)
    if (!mistake && before > toldSeconds) run.tell(`${name} is right again after ${before} s`)
  }
  run.receiver.onMessage = (service, healthy, isAlarm) =>
    pagers.get(service as Service)?.hear(healthy, isAlarm)
  run.every(1_000, () => {
    const { members } = run.database
    for (const role of members.length > 0 ? roles : []) {
      const serving = members.filter((member) => member.isHealthy && member.role === role)
      void score(
        nameOfRole(role),
        serving.map(({ address }) => address),
      )
    }
    for (const [service, pager] of pagers) {
      const instances = run.programs.of('east', service)
      pager.passSecond(stateOf(instances))
      void score(
        `${service}.service.consul`,
        instances.filter(isServing).map(({ definition }) => definition.address),
      )
    }
  })
}

const isWanted = ({ reality }: Instance): boolean => reality.isRegistered && !reality.isInMaintenance
const isServing = (instance: Instance): boolean =>
  isWanted(instance) && instance.reality.program === 'healthy'

function stateOf(instances: readonly Instance[]): ServiceState {
  const wanted = instances.filter(isWanted)
  if (wanted.some(isServing)) return wanted.every(isServing) ? 'passing' : 'degraded'
  if (wanted.length > 0) return 'down'
  return instances.some(({ reality }) => reality.isRegistered) ? 'maintenance' : 'empty'
}

/** Adds the mean over all serving agents. Resolves with one of the mistakes. */
async function scoreName(run: Run, name: string, healthy: readonly string[]): Promise<string | undefined> {
  const hosts = run.cluster.hosts.filter((host) => host.datacenter === 'east' && host.isServing)
  const lookups = await Promise.all(hosts.map((host) => lookUp(run.world, host, name, patienceMs)))
  let mistake: string | undefined
  for (const [at, { addresses = [] }] of lookups.entries()) {
    const missing = healthy.filter((address) => !addresses.includes(address))
    const dead = addresses.filter((address) => !healthy.includes(address))
    run.scores.unofferedSeconds += missing.length / hosts.length
    run.scores.deadOfferedSeconds += dead.length / hosts.length
    if (missing.length + dead.length > 0)
      mistake = `${hosts[at]?.name} offers ${addresses.join() || 'nothing'} instead of ${healthy.join() || 'nothing'}`
  }
  return mistake
}
