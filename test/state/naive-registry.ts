/**
 * The same rules in their simplest form: four lists, searched linearly and compared as a whole. It has no
 * indexes of answers and no watchers, because those follow from the changes.
 */
import { isDeepStrictEqual } from 'node:util'
import { runNaively } from './naive-transaction.ts'
import type {
  CheckRecord,
  Command,
  KvLockCommand,
  KvRecord,
  LockDelay,
  NodeCoordinate,
  NodeRecord,
  Operation,
  RegisterCommand,
  ServiceInstance,
  ServiceRecord,
  SessionRecord,
  TransactionOutcome,
} from '../../src/state/index.ts'
import type { PreparedQueryRecord } from '../../src/features/queries/record.ts'
import type { SetPreparedQueryCommand } from '../../src/features/queries/table.ts'

interface Stamps {
  readonly createIndex: number
  readonly modifyIndex: number
}

export type Outcome = 'done' | 'missed' | 'refused'

const sameName = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase()
const isAlive = ({ id, status }: CheckRecord): boolean => id === 'serfHealth' && status !== 'critical'
const inOrder = <T>(list: readonly T[], ...fields: ((item: T) => string)[]): T[] =>
  list.toSorted((a, b) => {
    const field = fields.find((of) => of(a) !== of(b))
    return field ? Buffer.compare(Buffer.from(field(a)), Buffer.from(field(b))) : 0
  })

export class NaiveRegistry {
  keys: KvRecord[] = []
  hosts: NodeRecord[] = []
  services: ServiceRecord[] = []
  checks: CheckRecord[] = []
  #coordinates = new Map<string, NodeCoordinate['coordinate']>()
  sessions: SessionRecord[] = []
  delays: LockDelay[] = []
  preparedQueries: PreparedQueryRecord[] = []
  /** Result of the last transaction. */
  outcome: TransactionOutcome | undefined

  apply(index: number, command: Command): Outcome {
    if (command.type === 'transaction') return this.#transact(index, command.operations)
    this.outcome = undefined
    const outcome = this.#apply(index, command)
    for (const session of this.sessions) if (!this.#isSound(session)) this.#end(session, index)
    return outcome
  }

  #apply(index: number, command: Exclude<Command, { type: 'transaction' }>): Outcome {
    switch (command.type) {
      case 'kv-set': {
        const { key, value, flags, cas } = command
        const old = this.keys.find((record) => record.key === key)
        if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return 'missed'
        const shown = value.length > 0 ? value : undefined
        const fresh = { key, value: shown, flags, lockIndex: old?.lockIndex ?? 0, session: old?.session }
        this.keys = replaced(this.keys, { old, fresh, index })
        return 'done'
      }
      case 'kv-delete': {
        const { key: name, recurse, cas } = command
        const old = this.keys.find((record) => record.key === name)
        if (!recurse && cas !== undefined && old && old.modifyIndex !== cas) return 'missed'
        this.keys = this.keys.filter(({ key }) => !(recurse ? key.startsWith(name) : key === name))
        return 'done'
      }
      case 'kv-purge':
        return this.#apply(index, { ...command, type: 'kv-delete', cas: undefined })
      case 'register':
      case 'register-as-sent':
        return this.#register(command, index)
      case 'deregister': {
        const here = (record: { node: string }): boolean => sameName(record.node, command.node)
        if (command.serviceId !== '') {
          this.services = this.services.filter((one) => !(here(one) && one.id === command.serviceId))
          this.checks = this.checks.filter((check) => !(here(check) && check.serviceId === command.serviceId))
        } else if (command.checkId !== '') {
          this.checks = this.checks.filter((check) => !(here(check) && check.id === command.checkId))
        } else {
          this.#remove(command.node)
        }
        return 'done'
      }
      case 'set-coordinates':
        for (const { node, coordinate } of command.coordinates)
          this.#coordinates.set(node.toLowerCase(), coordinate)
        this.#removeStaleCoordinates()
        return 'done'
      case 'create-session': {
        const session = { ...command.session, createIndex: index, modifyIndex: index }
        if (this.sessions.some(({ id }) => id === session.id) || !this.#isSound(session)) return 'refused'
        this.sessions = [...this.sessions, session]
        return 'done'
      }
      case 'end-sessions':
        for (const session of this.sessions) if (command.ids.includes(session.id)) this.#end(session, index)
        return 'done'
      case 'end-lock-delays':
        this.delays = this.delays.filter(
          (delay) => !command.delays.some(({ key, since }) => key === delay.key && since === delay.since),
        )
        return 'done'
      case 'kv-lock':
      case 'kv-unlock':
        return this.#changeLock(command, index)
      case 'set-prepared-query':
        return this.#setPreparedQuery(command, index)
      case 'reap-tombstones':
      case 'set-metadata':
      case 'raise-format-level':
      case 'set-autopilot':
      case 'limit-key-versions':
      // Other tests cover these.
      default:
        return 'done'
    }
  }

  #setPreparedQuery({ id, isNew, query }: SetPreparedQueryCommand, index: number): Outcome {
    const old = this.preparedQueries.find((each) => each.id === id)
    const others = this.preparedQueries.filter((each) => each.id !== id)
    if (!old && !(isNew && query)) return 'refused'
    if (query) {
      const { name, session, template } = query
      const isTaken = others.some(
        (each) =>
          sameName(each.name, name) && (name !== '' || (template.type !== '' && each.template.type !== '')),
      )
      const isId = this.preparedQueries.some((each) => sameName(each.id, name))
      const isBound = session === '' || this.sessions.some((each) => sameName(each.id, session))
      if (isTaken || isId || !isBound) return 'refused'
    }
    const fresh = query && { ...query, id, createIndex: old?.createIndex ?? index, modifyIndex: index }
    this.preparedQueries = inOrder([...others, ...(fresh ? [fresh] : [])], (each) => each.id)
    return 'done'
  }

  preparedQueryFor(wanted: string): PreparedQueryRecord | undefined {
    const isTemplate = ({ template }: PreparedQueryRecord): boolean => template.type !== ''
    const own = this.preparedQueries.find(({ id }) => id === wanted.toLowerCase())
    if (own) return isTemplate(own) ? undefined : own
    const named = this.preparedQueries.find(({ name }) => name !== '' && sameName(name, wanted))
    const begins = ({ name }: PreparedQueryRecord): boolean => sameName(name, wanted.slice(0, name.length))
    const templates = this.preparedQueries.filter((query) => isTemplate(query) && begins(query))
    return named ?? templates.toSorted((a, b) => b.name.length - a.name.length)[0]
  }

  #changeLock({ type, key, value, flags, session }: KvLockCommand, index: number): Outcome {
    const old = this.keys.find((record) => record.key === key)
    const isKnown = this.sessions.some(({ id }) => id === session)
    if (type === 'kv-lock' && this.delays.some((delay) => delay.key === key)) return 'missed'
    if (session === '' || (type === 'kv-lock' && !isKnown)) return 'refused'
    const mayChange = old?.session === session || (type === 'kv-lock' && old?.session === undefined)
    if (!mayChange) return 'missed'
    const isTaken = type === 'kv-lock' && old?.session === undefined
    const fresh = {
      key,
      value: value.length > 0 ? value : undefined,
      flags,
      lockIndex: (old?.lockIndex ?? 0) + (isTaken ? 1 : 0),
      session: type === 'kv-lock' ? session : undefined,
    }
    this.keys = replaced(this.keys, { old, fresh, index })
    return 'done'
  }

  #isSound({ node, nodeChecks = [] }: SessionRecord): boolean {
    const checks = this.checksOf(node)
    const isHealthy = (id: string): boolean =>
      checks.some((check) => check.id === id && check.status !== 'critical')
    return this.hosts.some((host) => sameName(host.name, node)) && nodeChecks.every(isHealthy)
  }

  #end({ id, behavior, lockDelayMs }: SessionRecord, index: number): void {
    this.sessions = this.sessions.filter((session) => session.id !== id)
    this.preparedQueries = this.preparedQueries.filter(({ session }) => !sameName(session, id))
    const held = this.keys.filter(({ session }) => session === id)
    if (lockDelayMs > 0) {
      this.delays = [...this.delays, ...held.map(({ key }) => ({ key, delayMs: lockDelayMs, since: index }))]
    }
    const freed = held.map((record) => ({ ...record, session: undefined, modifyIndex: index }))
    const others = this.keys.filter(({ session }) => session !== id)
    this.keys = behavior === 'delete' ? others : [...others, ...freed]
  }

  #transact(index: number, operations: readonly Operation[]): Outcome {
    const { keys, hosts, services, checks, sessions, delays, preparedQueries } = this
    const coordinates = new Map(this.#coordinates)
    this.outcome = runNaively(this, operations, index)
    if ('rows' in this.outcome) return 'done'
    Object.assign(this, { keys, hosts, services, checks, sessions, delays, preparedQueries })
    this.#coordinates = coordinates
    return 'missed'
  }

  list(prefix: string): KvRecord[] {
    return inOrder(
      this.keys.filter(({ key }) => key.startsWith(prefix)),
      (record) => record.key,
    )
  }

  sessionsWhere(isWanted: (session: SessionRecord) => boolean): SessionRecord[] {
    return inOrder(this.sessions.filter(isWanted), (session) => session.id)
  }

  nodes(): NodeRecord[] {
    return inOrder(this.hosts, (node) => node.name.toLowerCase())
  }

  coordinates(): NodeCoordinate[] {
    return this.nodes().flatMap(({ name }) => {
      const coordinate = this.#coordinates.get(name.toLowerCase())
      return coordinate ? [{ node: name, coordinate }] : []
    })
  }

  instances(name: string): ServiceInstance[] {
    const services = this.services.filter((service) => sameName(service.name, name))
    const ordered = inOrder(
      services,
      (service) => service.node.toLowerCase(),
      (service) => service.id,
    )
    return ordered.map((service) => ({
      node: this.hosts.find((node) => node.name === service.node) as NodeRecord,
      service,
      checks: [...this.checksOf(service.node, ''), ...this.checksOf(service.node, service.id)],
    }))
  }

  node(name: string): { node: NodeRecord; services: ServiceRecord[] } | undefined {
    const node = this.hosts.find((host) => sameName(host.name, name))
    const services = this.services.filter((service) => sameName(service.node, name))
    return node && { node, services: inOrder(services, (service) => service.id) }
  }

  checksOf(node: string, serviceId?: string): CheckRecord[] {
    const checks = this.checks.filter((check) => sameName(check.node, node))
    const wanted = checks.filter((check) => serviceId === undefined || check.serviceId === serviceId)
    return inOrder(wanted, (check) => check.id)
  }

  #register({ node, skipNodeUpdate, service, checks }: RegisterCommand, index: number): 'done' | 'refused' {
    const holder = this.hosts.find((host) => sameName(host.name, node.name))
    const known = this.hosts.find((host) => host.id !== '' && host.id === node.id)
    const kept = skipNodeUpdate && holder !== undefined
    const alive = this.checksOf(node.name).some(isAlive)
    const contested = holder && node.id !== '' && holder.id !== node.id && (holder.id !== '' || known)
    if (!kept && contested && alive) return 'refused'
    const present = this.services.filter((one) => sameName(one.node, node.name))
    const ids = ['', service?.id, ...present.map(({ id }) => id)]
    if (checks.some((check) => !ids.includes(check.serviceId))) return 'refused'

    if (!kept) {
      if (known && known !== holder) this.#remove(known.name)
      this.hosts = replaced(
        this.hosts.filter((host) => host === (known ?? holder) || host !== holder),
        { old: known ?? holder, fresh: node, index },
      )
    }
    const { name } = this.hosts.find((host) => sameName(host.name, node.name)) as NodeRecord
    const services = this.services.filter((one) => sameName(one.node, name))
    for (const fresh of [...services.filter(({ id }) => id !== service?.id), ...(service ? [service] : [])]) {
      const old = services.find(({ id }) => id === fresh.id)
      this.services = replaced(this.services, { old, fresh: { ...fresh, node: name }, index })
    }
    const all = new Map([...this.checksOf(name), ...checks].map((check) => [check.id, check]))
    for (const check of all.values()) {
      const owner = this.services.find((one) => one.node === name && one.id === check.serviceId)
      const fresh = { ...check, node: name, serviceName: owner?.name ?? '', serviceTags: owner?.tags ?? [] }
      const old = this.checksOf(name).find(({ id }) => id === check.id)
      this.checks = replaced(this.checks, { old, fresh, index })
    }
    return 'done'
  }

  #remove(node: string): void {
    this.hosts = this.hosts.filter((host) => !sameName(host.name, node))
    this.services = this.services.filter((service) => !sameName(service.node, node))
    this.checks = this.checks.filter((check) => !sameName(check.node, node))
    this.#removeStaleCoordinates()
  }

  #removeStaleCoordinates(): void {
    for (const name of this.#coordinates.keys()) {
      if (!this.hosts.some((host) => sameName(host.name, name))) this.#coordinates.delete(name)
    }
  }
}

/** Returns the list with `fresh` instead of `old`, or unchanged if both are equal. */
function replaced<T extends Stamps>(
  list: readonly T[],
  { old, fresh, index }: { old: T | undefined; fresh: Omit<T, keyof Stamps>; index: number },
): T[] {
  const { createIndex, modifyIndex } = old ?? { createIndex: index, modifyIndex: index }
  const stamped = { ...fresh, createIndex, modifyIndex } as T
  const record = isDeepStrictEqual(stamped, old) ? stamped : { ...stamped, modifyIndex: index }
  return [...list.filter((item) => item !== old), record]
}
