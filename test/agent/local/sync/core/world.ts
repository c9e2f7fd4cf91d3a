import type { CatalogChange } from '../../../../../src/agent/local/sync/core/compare.ts'
import { SyncMachine } from '../../../../../src/agent/local/sync/core/sync-machine.ts'
import type {
  KnownContents,
  Reading,
  Refusal,
  Removal,
  SyncEffect,
  SyncEvent,
} from '../../../../../src/agent/local/sync/core/types.ts'
import { aNode } from '../../../../state/builders.ts'
import type { Inventory, InventoryResult, NodeStanding } from '../../../../../src/ports/agent-sync.ts'

type Request = Extract<SyncEffect, { kind: 'ticket' | 'read' | 'prepare' | 'write' | 'inventory' }>

const empty = (): KnownContents => ({ node: undefined, services: new Map(), checks: new Map() })

/** A state machine with an agent, a disk and a catalog around it. Delays are at the middle of their range. */
export class World {
  readonly lines: string[] = []
  readonly effects: SyncEffect[] = []
  readonly local: KnownContents = { ...empty(), node: aNode() }
  readonly tokens = new Map<string, string>()
  readonly refusals: { readonly code: Refusal['code']; readonly words: readonly string[] }[] = []
  catalog = { ...empty(), owned: new Set<string>() }
  readonly pendingTags = new Set<string>()
  readonly heldBack = new Set<string>()
  /** Only the latest is valid. */
  ticket = 0
  standing: NodeStanding = 'serving'
  backup = this.catalog
  agents = 3
  /** The prefix of the service IDs that the agent may not read. */
  hiddenPrefix: string | undefined
  /** Unlike a leader of 0.10.0. */
  hasTicketsWithReads = false
  losesAnswer = false
  isHolding = false
  readonly #disk = new Map<string, Removal>()
  readonly #inFlight: Request[] = []
  #nowMs = 0
  #machine!: SyncMachine

  constructor() {
    this.restart()
  }

  get machine(): SyncMachine {
    return this.#machine
  }

  /** Like a crash: the old machine gets no event. */
  restart({ hasLostData = false } = {}): void {
    const forService = (id: string): string => this.tokens.get(id) ?? ''
    this.#inFlight.length = 0
    this.#machine = new SyncMachine(
      {
        random: { next: () => 0.5, below: (limit) => limit - 1 },
        tokens: { forService, forCheck: ({ serviceId }) => forService(serviceId) },
        clusterSize: () => this.agents,
        outputsEveryMs: 300_000,
        local: () => this.local,
        pendingTags: this.pendingTags,
        heldBack: this.heldBack,
        hasLostData,
      },
      [...this.#disk.values()],
    )
    this.step({ kind: 'start' })
  }

  step(event: SyncEvent): void {
    for (const effect of this.#machine.step(event, this.#nowMs)) this.#perform(effect)
  }

  wait(ms: number): void {
    const untilMs = this.#nowMs + ms
    for (let steps = 0; ; steps++) {
      if (steps > 20_000) throw new Error(`the sync does not come to rest within ${ms} ms`)
      const request = this.isHolding ? undefined : this.#inFlight.shift()
      if (request) this.#answer(request)
      else if (this.#machine.wakeAtMs > untilMs) break
      else {
        this.#nowMs = Math.max(this.#nowMs, this.#machine.wakeAtMs)
        this.step({ kind: 'timer' })
      }
    }
    this.#nowMs = untilMs
  }

  removeCheck(id: string): void {
    const serviceId = this.local.checks.get(id)?.serviceId ?? ''
    this.local.checks.delete(id)
    this.step({ kind: 'removed', removal: { kind: 'check', id, serviceId } })
  }

  status(): void {
    const { catalog } = this
    const machine = this.#machine
    const checks = Array.from(catalog.checks.values(), ({ id, status }) => `${id}=${status}`)
    const facts = [
      `catalog has ${[...catalog.services.keys(), ...checks].join(' ') || 'nothing'}`,
      machine.unsettledVersion !== undefined && 'callers wait',
      machine.isUnanswered && 'unanswered',
      machine.isCutOff && 'cut off',
      ...Array.from(machine.denials().keys(), (name) => `${name} is refused`),
      ...machine.conditions().map(({ code }) => `condition ${code}`),
    ]
    this.#say(facts.filter(Boolean).join(', '))
  }

  write(change: CatalogChange): void {
    const { services, checks } = this.catalog
    if (change.kind === 'register-node') this.catalog.node = change.node
    else if (change.kind === 'deregister-check') checks.delete(change.id)
    else if (change.kind === 'deregister-service') {
      services.delete(change.id)
      for (const { id, serviceId } of checks.values()) if (serviceId === change.id) checks.delete(id)
    } else {
      if (change.service) services.set(change.service.id, change.service)
      for (const check of change.checks) checks.set(check.id, check)
    }
  }

  #perform(effect: SyncEffect): void {
    this.effects.push(effect)
    switch (effect.kind) {
      case 'prepare':
        return void this.#inFlight.push(effect)
      case 'ticket':
      case 'inventory':
      case 'read':
      case 'write':
        this.#inFlight.push(effect)
        return this.#say(describe(effect))
      case 'first-read':
      case 'settled':
        return
      case 'inherit-result':
        this.local.checks.set(effect.check.id, effect.check)
        return this.#say(`inherit ${effect.check.id}=${effect.check.status}`)
      case 'adopt-tags': {
        const { serviceId: id, tags } = effect
        const service = this.local.services.get(id)
        if (service) this.local.services.set(id, { ...service, tags })
        return this.#say(`adopt tags ${tags.join()} of ${id}`)
      }
      case 'tags-acknowledged':
        return void this.pendingTags.delete(effect.serviceId)
      case 'save-removal': {
        const { key, removal } = effect
        if (removal) this.#disk.set(key, removal)
        else this.#disk.delete(key)
        return this.#say(`${removal ? 'save pending' : 'delete saved'} removal of ${key.replace('\n', ' ')}`)
      }
      case 'log':
        return this.#say(
          `${effect.level}: ${effect.message.split(';')[0]} ${JSON.stringify(effect.fields ?? {})}`,
        )
    }
  }

  #answer(request: Request): void {
    if (request.kind === 'prepare') return this.step({ kind: 'prepared' })
    const text = describe(request).split(' ')
    const { code } = this.refusals.find(({ words }) => words.every((word) => text.includes(word))) ?? {}
    let refusal: Refusal | undefined = code && { code, reason: code }
    if ('ticket' in request && request.ticket && request.ticket !== String(this.ticket))
      refusal ??= { code: 'void-ticket', reason: 'void ticket' }
    if (request.kind === 'write' && !refusal) {
      const { change } = request.sent
      this.write(change)
      for (const entry of change.kind === 'register' ? [change.service, ...change.checks] : [])
        if (entry) this.catalog.owned.add(entry.id)
      if (this.losesAnswer) [refusal, this.losesAnswer] = [{ code: 'failed', reason: 'timeout' }, false]
    }
    if (refusal) this.#say(`  ${refusal.reason}`)
    if (request.kind === 'write') return this.step({ kind: 'write-done', id: request.id, refusal })
    if (request.kind === 'read') return this.step({ kind: 'read-done', result: refusal ?? this.#read() })
    if (request.kind === 'inventory')
      return this.step({ kind: 'inventory-done', result: refusal ?? this.#takeInventory(request.inventory) })
    const reading = this.hasTicketsWithReads && !refusal ? this.#read() : undefined
    this.step({
      kind: 'ticket-done',
      result: refusal ?? { ticket: String(++this.ticket), standing: this.standing, reading },
    })
  }

  #takeInventory({ serviceIds, checkIds }: Inventory): InventoryResult {
    const { owned, services, checks } = this.catalog
    const stale = owned
      .intersection(new Set([...services.keys(), ...checks.keys()]))
      .difference(new Set([...serviceIds, ...checkIds]))
    for (const id of stale) {
      this.write({ kind: services.has(id) ? 'deregister-service' : 'deregister-check', id })
      this.#say(`  removes ${id}`)
    }
    return { ticket: String(++this.ticket), hasRemoved: stale.size > 0 }
  }

  #read(): Reading {
    const { owned: _, ...contents } = structuredClone(this.catalog)
    const isHidden = (id: string): boolean =>
      this.hiddenPrefix !== undefined && id.startsWith(this.hiddenPrefix)
    const hidden = [...contents.services.keys()].filter(isHidden)
    for (const id of hidden) contents.services.delete(id)
    for (const { id, serviceId } of contents.checks.values())
      if (hidden.includes(serviceId)) contents.checks.delete(id)
    const isPartial = hidden.length > 0
    if (isPartial) this.#say('  partial answer')
    return { contents, isPartial }
  }

  #say(line: string): void {
    this.lines.push(`${(this.#nowMs / 1_000).toFixed(2).padStart(6)}  ${line}`)
  }
}

function describe(request: Request): string {
  if (request.kind === 'inventory') {
    const { serviceIds, hasLostData } = request.inventory
    return ['inventory', ...serviceIds, ...(hasLostData ? ['lost-data'] : [])].join(' ')
  }
  if (request.kind !== 'write') return request.kind
  const { change, token, isResults, keepsTags } = request.sent
  return [
    'write',
    ...wordsOf(change),
    keepsTags && 'keep-tags',
    isResults && 'results',
    `token=${token || 'agent'}`,
  ]
    .filter(Boolean)
    .join(' ')
}

function wordsOf(change: CatalogChange): readonly (string | undefined)[] {
  switch (change.kind) {
    case 'register-node':
      return ['node']
    case 'register': {
      const { id, ports, tags = [] } = change.service ?? {}
      const checks = change.checks.map((check) => `${check.id}=${check.status}`)
      return [id, ports && 'ports', ...tags.map((tag) => `tag=${tag}`), ...checks]
    }
    case 'deregister-service':
      return ['removal of', change.id, change.ending && `cause=${change.ending.output}`]
    case 'deregister-check':
      return ['removal of check', change.id]
  }
}
