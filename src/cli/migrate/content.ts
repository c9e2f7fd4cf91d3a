/** What a snapshot contains, record by record, so that two clusters can be compared. Indexes do not count. */
import { hash } from 'node:crypto'
import { compareKeys } from '../../base/order.ts'
import { isOfAgent } from '../../domain/agent-node.ts'
import { exactText } from '../../formats/exact-json.ts'
import type { ListedRecord, Table } from '../../state/index.ts'
import { commandsOf } from '../../state/schema/schema.ts'
import { labelOf } from '../../state/schema/table.ts'

/** In the order in which they are shown. The declared tables follow. */
const coreParts = ['key', 'lock', 'service', 'check', 'external node', 'session']
/** One of `coreParts`, or the name of a table. */
type Part = string

export class Content {
  readonly #hashes = new Map<string, string>()
  readonly #counts = new Map<Part, number>()
  readonly #nowMs: number
  readonly #parts: readonly Part[]
  /** Data that only users and applications write. Agents re-register their hosts, and locks and sessions expire. */
  readonly #ownParts: ReadonlySet<Part>
  #host: ListedRecord[] = []

  /** `nowMs` determines which records have expired. */
  constructor(tables: readonly Table[], nowMs: number) {
    const ageOf = (table: Table): number => commandsOf(table)[0]?.number ?? Number.MAX_SAFE_INTEGER
    const persistent = tables.filter(({ migrate }) => !migrate?.isTransient)
    this.#parts = [...coreParts, ...tables.toSorted((a, b) => ageOf(a) - ageOf(b)).map(({ name }) => name)]
    this.#ownParts = new Set(['key', 'external node', ...persistent.map(({ name }) => name)])
    this.#nowMs = nowMs
  }

  add(listed: ListedRecord): void {
    if (listed.type === 'node') this.#endHost()
    switch (listed.type) {
      case 'node':
      case 'service':
      case 'check':
        this.#host.push(listed)
        return
      case 'key': {
        const { key, value, flags, session } = listed.record
        this.#put('key', key, [value?.toString('base64') || '', flags])
        if (session !== undefined) this.#put('lock', key, session)
        return
      }
      case 'session':
        return this.#put('session', listed.record.id, listed.record)
      case 'declared': {
        const { table, record } = listed
        if (table.isHistory || (table.isDerived && !table.migrate)) return
        if (table.migrate?.isIgnored?.(record, this.#nowMs)) return
        return this.#put(table.name, labelOf(table, record), record)
      }
      // Servers maintain these themselves.
      case 'autopilot':
      case 'coordinate':
      case 'deleted-key':
      case 'index':
      case 'key-version':
      case 'key-version-limits':
      case 'lock-delay':
    }
  }

  /** Call this after the last record. */
  end(): this {
    this.#endHost()
    return this
  }

  has(part: Part, name: string): boolean {
    return this.#hashes.has(`${part}\0${name}`)
  }

  /** How many records there are of each kind, without kinds that have none. */
  get counts(): readonly (readonly [Part, number])[] {
    return this.#parts.flatMap((part) => {
      const count = this.#counts.get(part)
      return count === undefined ? [] : [[part, count] as const]
    })
  }

  equals(other: Content): boolean {
    return this.#hashes.size === other.#hashes.size && this.#notIn(other).length === 0
  }

  /** Returns the records that are missing or different in `copy`. */
  missingIn(copy: Content): readonly string[] {
    return this.#notIn(copy).map(shown)
  }

  /** Returns what users or applications wrote to `copy` after it was made. */
  addedTo(copy: Content): readonly string[] {
    const isOwn = (name: string): boolean => this.#ownParts.has(name.split('\0', 1)[0] as Part)
    return copy.#notIn(this).filter(isOwn).map(shown)
  }

  #notIn(other: Content): readonly string[] {
    const differing = [...this.#hashes].filter(([name, hash]) => other.#hashes.get(name) !== hash)
    return differing.map(([name]) => name)
  }

  /** Nodes belong to their agents, or to users and applications. */
  #endHost(): void {
    const isAgent = this.#host.some(isSignOfAgent)
    for (const { type, record } of this.#host) {
      if (type === 'node' && !isAgent) this.#put('external node', record.name, record)
      if (type === 'service' && record.id !== 'consul')
        this.#put('service', `${record.id} on ${record.node}`, record)
      if (type === 'check' && record.id !== 'serfHealth')
        this.#put('check', `${record.id} on ${record.node}`, record)
    }
    this.#host = []
  }

  #put(part: Part, name: string, content: unknown): void {
    const text = exactText(comparable(content))
    this.#hashes.set(`${part}\0${name}`, hash('sha256', text, 'base64').slice(0, 20))
    this.#counts.set(part, (this.#counts.get(part) ?? 0) + 1)
  }
}

/** An agent can write its node before the leader has added the check. */
function isSignOfAgent({ type, record }: ListedRecord): boolean {
  if (type === 'node') return isOfAgent(record)
  return type === 'check' && record.id === 'serfHealth'
}

const indexes = new Set(['createIndex', 'modifyIndex'])

/** Without indexes, and with the fields in alphabetical order. */
function comparable(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(comparable)
  if (typeof value !== 'object' || value === null) return value
  const fields = Object.entries(value).filter(([name]) => !indexes.has(name))
  return Object.fromEntries(fields.toSorted(compareKeys).map(([name, each]) => [name, comparable(each)]))
}

/** The name shown to users, such as `key config/port`. */
const shown = (name: string): string => name.replace('\0', ' ')
