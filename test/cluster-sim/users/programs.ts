/** The programs that register with the agents of their hosts, answer probes and send heartbeats. */
import { createServer } from 'node:http'
import { Dice } from '../../model/run/dice.ts'
import { outside } from '../cluster/config.ts'
import type { Datacenter, Host } from '../cluster/host.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import {
  checkKinds,
  Instance,
  intervalMs,
  removalMs,
  ttlMs,
  type Definition,
  type Service,
} from '../truth/instance.ts'

/** Answers that have no address identify an instance by its tag. */
export const tagOf = (address: string): string => `at-${address.replaceAll('.', '-')}`

export class Programs {
  /** Also those that have ended. */
  readonly instances: Instance[] = []
  /** Services whose last change was the loss of a failing instance. */
  readonly bereft = new Set<Service>()
  readonly #run: Run
  readonly #dice: Dice
  /** The requests to one agent keep their order. */
  readonly #queues = new Map<Host, Promise<void>>()
  /** The latest start of each program. */
  readonly #starts = new Map<Instance, object>()

  readonly #delayToldMs = new Map<Host, number>()

  constructor(run: Run) {
    this.#run = run
    this.#dice = new Dice(run.seed + 1)
    createServer((request, response) => {
      const program = this.instances.find(({ definition }) => request.url === `/${definition.address}`)
        ?.reality.program
      if (program === 'dead') request.socket.destroy()
      else response.writeHead(program === 'healthy' ? 200 : 503).end()
    }).listen(outside.healthPort, outside.address)
    run.every(ttlMs / 3, () => this.registered().forEach((instance) => void this.#keepRegistered(instance)))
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

  /** With `predecessor`, the instance takes over its ID. */
  deploy(service: Service, host: Host, warmUpMs: number, predecessor?: Instance): Instance {
    const { settings, world } = this.#run
    const number = this.instances.length + 1
    const instance = new Instance(this.#run, {
      service,
      id: `${service}-${number}`,
      host,
      check: settings.check === 'mixed' ? this.#dice.pick(checkKinds) : settings.check,
      isRemovable: settings.hasRemovableInstances,
      ...predecessor?.definition,
      address: `10.8.0.${number}`,
    })
    this.instances.push(instance)
    world.network.addressByName.set(`${tagOf(instance.definition.address)}.example`, outside.address)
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
    const start = {}
    this.#starts.set(instance, start)
    this.bereft.delete(instance.definition.service)
    instance.change({ program: warmUpMs > 0 ? 'failing' : 'healthy', isRegistered: true })
    this.publish(instance)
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
    if (isLoss && !this.#run.disruptions.isConnected(host, ttlMs))
      this.#run.tell(`${instance.name} has failed and ended while its agent may have had no leader`, host)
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
    if ((await put('register', registrationOf(definition))) !== 200) return false
    instance.noteRegistration()
    const needsSwitch = reality.isInMaintenance || this.#run.hasHappened('maintain')
    return !needsSwitch || (await put(`maintenance/${id}?enable=${reality.isInMaintenance}`)) === 200
  }

  /** Sends a heartbeat. A program registers again only if its agent has had a reason to remove it. */
  async #keepRegistered(instance: Instance): Promise<void> {
    const { id, host, check } = instance.definition
    const { program } = instance.reality
    if (program === 'healthy' && instance.mayBeRemoved && instance.requests === 0) this.publish(instance)
    if (check !== 'ttl' || program === 'dead') return
    const verb = program === 'healthy' ? 'pass' : 'fail'
    const { runningSinceMs } = host
    const timer = setTimeout(() => {
      if (host.runningSinceMs === runningSinceMs && runningSinceMs < Infinity) this.#noteDelay(host)
    }, ttlMs / 2)
    await host.ask(`PUT /v1/agent/check/${verb}/service:${id}?note=${verb}`, { token: secrets.programs })
    clearTimeout(timer)
  }

  /** It explains why a check expires. */
  #noteDelay(host: Host): void {
    const { nowMs } = this.#run.world
    if (nowMs < (this.#delayToldMs.get(host) ?? -Infinity) + ttlMs) return
    this.#delayToldMs.set(host, nowMs)
    this.#run.tell(`heartbeats at ${host.name} get no answer for ${ttlMs / 2_000} s`, host)
  }
}

function registrationOf({ service, id, address, check, isRemovable }: Definition): object {
  const target = check === 'http' ? outside.address : `${tagOf(address)}.example`
  const probe = { HTTP: `http://${target}:${outside.healthPort}/${address}`, Interval: `${intervalMs}ms` }
  return {
    Name: service,
    ID: id,
    Address: address,
    Port: 80,
    Tags: [tagOf(address)],
    Check: {
      ...(check === 'ttl' ? { TTL: `${ttlMs}ms` } : probe),
      ...(isRemovable && { DeregisterCriticalServiceAfter: `${removalMs}ms` }),
    },
  }
}
