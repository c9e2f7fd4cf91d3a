import type { CommandResult } from '../commands/command.ts'
import { endOfPrefix, OrderedMap } from './ordered-map.ts'
import type { PreparedQueryData, PreparedQueryRecord, SetPreparedQueryCommand } from '../prepared-query.ts'
import type { Scopes } from './scopes.ts'
import type { StateHash } from '../state-hash.ts'
import * as topics from '../topics.ts'
import { foldCase } from '../topics.ts'
import { recordBytes } from '../usage/footprint.ts'

const done: CommandResult = { done: true }

export class PreparedQueryTable {
  readonly #scopes: Scopes
  readonly #hash: StateHash
  readonly #byId = new OrderedMap<PreparedQueryRecord>()
  /** By case-folded name. Only a template can have an empty name: it matches every name. */
  readonly #byName = new Map<string, PreparedQueryRecord>()
  /** Queries that end with a session, by `slotOf`. */
  readonly #bound = new OrderedMap<PreparedQueryRecord>()
  #bytes = 0

  constructor(scopes: Scopes, hash: StateHash) {
    this.#scopes = scopes
    this.#hash = hash
  }

  get bytes(): number {
    return this.#bytes
  }

  restore(query: PreparedQueryRecord): void {
    this.#bytes += recordBytes(query)
    this.#byId.set(query.id, query)
    if (query.name !== '' || isTemplate(query)) this.#byName.set(foldCase(query.name), query)
    if (query.session !== '') this.#bound.set(slotOf(query), query)
  }

  /** Sorted by id. */
  all(): readonly PreparedQueryRecord[] {
    return this.#byId.valuesArray()
  }

  get(id: string): PreparedQueryRecord | undefined {
    return this.#byId.get(id)
  }

  find(idOrName: string): PreparedQueryRecord | undefined {
    const wanted = foldCase(idOrName)
    const own = this.#byId.get(wanted)
    // A template needs a name to fill in, so it cannot be found by its id.
    if (own) return isTemplate(own) ? undefined : own
    const named = this.#byName.get(wanted)
    if (named) return named
    let longest = -1
    let template: PreparedQueryRecord | undefined
    for (const [name, query] of this.#byName) {
      if (name.length <= longest || !isTemplate(query) || !wanted.startsWith(name)) continue
      longest = name.length
      template = query
    }
    return template
  }

  /** The caller checks that the session exists. */
  set({ id, isNew, query }: SetPreparedQueryCommand, index: number): CommandResult {
    const old = this.#byId.get(id)
    if (!old && !(isNew && query)) return { refused: `Cannot modify non-existent prepared query: '${id}'` }
    const refused = query && this.#conflict(id, query)
    if (refused !== undefined) return { refused }
    if (old) this.#remove(old)
    this.#moved(id, index)
    if (!query) {
      this.#scopes.end(topics.preparedQueryTopic(id), index)
      return done
    }
    const record = { ...query, id, createIndex: old?.createIndex ?? index, modifyIndex: index }
    this.restore(record)
    this.#hash.text(JSON.stringify(record))
    return done
  }

  endWith(session: string, index: number): void {
    if (this.#bound.size === 0) return
    const slot = slotOf({ session, id: '' })
    const ended: PreparedQueryRecord[] = []
    this.#bound.forRange(slot, endOfPrefix(slot), false, (_, query) => void ended.push(query))
    for (const { id } of ended)
      this.set({ type: 'set-prepared-query', id, isNew: false, query: undefined }, index)
  }

  /** Queries are found by id or name, so neither may match two of them. */
  #conflict(id: string, { name, template }: PreparedQueryData): string | undefined {
    const isNamed = name !== '' || template.type !== ''
    const holder = isNamed ? this.#byName.get(foldCase(name)) : undefined
    if (holder && holder.id !== id) {
      return name === ''
        ? 'a query template with an empty name already exists'
        : `name '${name}' aliases an existing query name`
    }
    return this.#byId.has(foldCase(name)) ? `name '${name}' aliases an existing query ID` : undefined
  }

  #remove(query: PreparedQueryRecord): void {
    this.#byId.delete(query.id)
    this.#bytes -= recordBytes(query)
    if (this.#byName.get(foldCase(query.name)) === query) this.#byName.delete(foldCase(query.name))
    this.#bound.delete(slotOf(query))
    this.#hash.number(-query.createIndex)
  }

  #moved(id: string, index: number): void {
    this.#hash.number(index)
    this.#scopes.move(topics.preparedQueriesTopic, index)
    this.#scopes.move(topics.preparedQueryTopic(id), index)
  }
}

function isTemplate({ template }: PreparedQueryData): boolean {
  return template.type !== ''
}

/** A key with a common prefix for all queries of a session. */
function slotOf({ session, id }: Pick<PreparedQueryRecord, 'session' | 'id'>): string {
  return `${foldCase(session)} ${id}`
}
