/** The programs that register with the agents of their hosts, answer probes and send heartbeats. */
import { createServer } from 'node:http'
import { Dice } from '../../model/run/dice.ts'
import { outside } from '../cluster/config.ts'
import type { Datacenter, Host } from '../cluster/host.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import {
  checkKinds,
  heartbeatMs,
  probeSchedules,
  removalMs,
  ttlMs,
  type ProbeSchedule,
} from '../truth/check.ts'
import { Instance, type Service } from '../truth/instance.ts'

/** Answers that have no address identify an instance by its tag. */
export const tagOf = (address: string): string => `at-${address.replaceAll('.', '-')}`

export const tagsOf = ({ definition, reality }: Instance): string[] => [
  tagOf(definition.address),
  ...(reality.isCanary ? ['canary'] : []),
]

export class Programs {
  /** Also those that have ended. */
  readonly instances: Instance[] = []
  /** Services that have lost instances which were healthy, and whose replacements all crash while they start. */
  readonly crashLooping = new Set<Service>()
  /** Services whose last change was the loss of a failing instance. */
  readonly bereft = new Set<Service>()
  readonly #run: Run
  readonly #dice: Dice
  /** The requests to one agent keep their order. */
  readonly #queues = new Map<Host, Promise<void>>()
  /** The latest start of each program. */
  readonly #starts = new Map<Instance, object>()

  constructor(run: Run) {
    this.#run = run
    this.#dice = new Dice(run.seed + 1)
    createServer((request, response) => {
      const instance = this.instances.find(({ definition }) => request.url === `/${definition.address}`)
      const program = instance?.reality.program
      instance?.noteProbe()
      if (program === 'dead') request.socket.destroy()
      else if (program === 'healthy') setTimeout(() => response.end(), this.schedule.responseMs)
      else response.writeHead(503).end()
    }).listen(outside.healthPort, outside.address)
    run.every(heartbeatMs, () => this.registered().forEach((instance) => void this.#keepRegistered(instance)))
  }

  get schedule(): ProbeSchedule {
    return probeSchedules[this.#run.settings.probes]
  }

  registered(host?: Host): Instance[] {
    return this.instances.filter(
      ({ reality, definition }) => reality.isRegistered && (!host || definition.host === host),
    )
  }

  /** Also those that have ended. */
  of(datacenter: Datacenter, service?: string): Instance[] {
    return this.instances.filter(
      ({ definition }) =>
        definition.host.datacenter === datacenter && definition.service === (service ?? definition.service),
    )
  }

  /** An instance that has not started. With `predecessor`, it takes over its ID. */
  define(service: Service, host: Host, predecessor?: Instance): Instance {
    const { settings, world } = this.#run
    const number = this.instances.length + 1
    const instance = new Instance(this.#run, {
      service,
      id: `${service}-${number}`,
      host,
      check: settings.check === 'mixed' ? this.#dice.pick(checkKinds) : settings.check,
      isRemovable: settings.hasRemovableInstances,
      ...predecessor?.definition,
      address: `10.8.${Math.floor(number / 250)}.${number % 250}`,
    })
    this.instances.push(instance)
    world.network.addressByName.set(`${tagOf(instance.definition.address)}.example`, outside.address)
    return instance
  }

  deploy(service: Service, host: Host, warmUpMs: number, predecessor?: Instance): Instance {
    const instance = this.define(service, host, predecessor)
    if (predecessor) {
      // The service and its check are replaced one after the other.
      for (const each of [instance, predecessor]) each.recall(['failing', 'healthy'])
      instance.change({ isInMaintenance: predecessor.reality.isInMaintenance })
      predecessor.isReplaced = true
      predecessor.change({ program: 'dead', isRegistered: false })
    }
    void this.start(instance, warmUpMs)
    // It ends with the registration of its successor.
    if (predecessor) this.publish(predecessor)
    return instance
  }

  /** The program registers, and fails its check until it has warmed up. */
  async start(instance: Instance, warmUpMs: number): Promise<void> {
    const [start, isFirst] = [{}, !instance.reality.isRegistered]
    this.#starts.set(instance, start)
    this.bereft.delete(instance.definition.service)
    instance.change({ program: warmUpMs > 0 ? 'failing' : 'healthy', isRegistered: true })
    if (isFirst || !this.#run.settings.registersOnce) this.publish(instance)
    await this.#run.world.sleep(warmUpMs)
    if (this.#starts.get(instance) === start && instance.reality.program === 'failing')
      instance.change({ program: 'healthy' })
  }

  deregister(instance: Instance): void {
    this.noteEnd(instance, instance.failsAtAgent)
    this.publish(instance)
  }

  /** `isLoss`: the cluster must know that the end was not orderly. */
  noteEnd(instance: Instance, isLoss: boolean): void {
    const { service, host } = instance.definition
    const isCertain =
      isLoss && instance.hasPassed && !instance.mayBeRemoved && !instance.reality.isInMaintenance
    if (host.datacenter === 'east') this.bereft[isCertain ? 'add' : 'delete'](service)
    instance.change({ program: 'dead', isRegistered: false })
  }

  /** Tells the agent whether the instance is registered and in maintenance, until the agent has accepted that. */
  publish(instance: Instance): void {
    this.#enqueue(instance, () => this.#send(instance))
  }

  #enqueue(instance: Instance, attempt: () => Promise<boolean>): void {
    const { host } = instance.definition
    instance.requests++
    const insist = async (): Promise<void> => {
      for (; !(await attempt()); await this.#run.world.sleep(1_000)) if (host.isRetired) return
      instance.requests--
      instance.change({})
    }
    this.#queues.set(host, (this.#queues.get(host) ?? Promise.resolve()).then(insist))
  }

  async #send(instance: Instance): Promise<boolean> {
    const { definition, reality } = instance
    const { id, host } = definition
    // Without a timeout, no request can overtake an earlier one.
    const put = async (path: string, body?: object): Promise<number> =>
      (
        await host.ask(`PUT /v1/agent/service/${path}`, {
          token: secrets.programs,
          timeoutMs: Infinity,
          ...(body && { body }),
        })
      ).status
    if (!reality.isRegistered) {
      const hasSuccessor = this.instances.findLast((each) => each.definition.id === id) !== instance
      return hasSuccessor || [200, 404].includes(await put(`deregister/${id}`))
    }
    if ((await put('register', registrationOf(instance, this.schedule))) !== 200) return false
    instance.noteRegistration()
    const needsSwitch = reality.isInMaintenance || this.#run.hasHappened('maintain')
    return !needsSwitch || (await put(`maintenance/${id}?enable=${reality.isInMaintenance}`)) === 200
  }

  /** Sends a heartbeat. A program registers again only if its agent has had a reason to remove it. */
  async #keepRegistered(instance: Instance): Promise<void> {
    const { id, host, check, address } = instance.definition
    const { program } = instance.reality
    const registersAgain = program === 'healthy' && !this.#run.settings.registersOnce
    if (registersAgain && instance.mayBeRemoved && instance.requests === 0) this.publish(instance)
    if (check !== 'ttl' || program === 'dead') return
    const verb = program === 'healthy' ? 'pass' : 'fail'
    const line = `PUT /v1/agent/check/${verb}/service:${id}?note=${verb}`
    // The program has no machine of its own, and only a heartbeat from its address restores it.
    const headers = { 'x-forwarded-for': address }
    if ((await host.ask(line, { token: secrets.programs, headers })).status === 200) instance.noteContact()
  }
}

function registrationOf(instance: Instance, schedule: ProbeSchedule): object {
  const { service, id, address, check, isRemovable } = instance.definition
  const target = check === 'http' ? outside.address : `${tagOf(address)}.example`
  const probe = {
    HTTP: `http://${target}:${outside.healthPort}/${address}`,
    Interval: `${schedule.intervalMs}ms`,
    ...(schedule.failures > 1 && {
      FailuresBeforeCritical: schedule.failures,
      SuccessBeforePassing: schedule.successes,
    }),
  }
  return {
    Name: service,
    ID: id,
    Address: address,
    Port: 80,
    Tags: tagsOf(instance),
    Check: {
      ...(check === 'ttl' ? { TTL: `${ttlMs}ms` } : probe),
      ...(isRemovable && { DeregisterCriticalServiceAfter: `${removalMs}ms` }),
    },
  }
}
