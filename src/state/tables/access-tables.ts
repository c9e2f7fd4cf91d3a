import type {
  AccessCommand,
  AccessData,
  AccessKind,
  AccessRecord,
  BootstrapAccessCommand,
  ChangeAccessCommand,
  Grants,
  TokenRecord,
} from '../access.ts'
import type { AccessRemoval } from '../changes.ts'
import type { CommandResult } from '../commands/command.ts'
import type { History } from '../history.ts'
import type { StateHash } from '../state-hash.ts'
import { accessTopic, foldCase } from '../topics.ts'
import { recordBytes, type ByteCount } from '../usage/footprint.ts'
import { OrderedMap } from './ordered-map.ts'
import type { Scopes } from './scopes.ts'

export const accessKinds = ['policies', 'roles', 'tokens', 'authMethods', 'bindingRules'] as const

const idOf: { readonly [K in AccessKind]: (data: AccessData[K]) => string } = {
  policies: ({ id }) => id,
  roles: ({ id }) => id,
  tokens: ({ accessorId }) => accessorId,
  authMethods: ({ name }) => name,
  bindingRules: ({ id }) => id,
}

/** Must be unique among the records of a kind. */
const nameOf: { readonly [K in AccessKind]?: (data: AccessData[K]) => string } = {
  policies: ({ name }) => foldCase(name),
  roles: ({ name }) => foldCase(name),
  tokens: ({ secretHash }) => secretHash,
}

/** Tokens, roles, policies, auth methods and binding rules. */
export class AccessTables {
  /** Log index of the last bootstrap. */
  bootstrappedAt = 0
  readonly usage: ByteCount = { bytes: 0 }
  readonly #scopes: Scopes
  readonly #hash: StateHash
  readonly #removals: History<AccessRemoval>
  /** While a command removes policies or roles: who links to each, so that one pass serves all removals. */
  readonly #holders = new Map<string, ReadonlyMap<string, readonly string[]>>()
  readonly #tables = {
    policies: new AccessTable('policies', this.usage),
    roles: new AccessTable('roles', this.usage),
    tokens: new AccessTable('tokens', this.usage),
    authMethods: new AccessTable('authMethods', this.usage),
    bindingRules: new AccessTable('bindingRules', this.usage),
  } satisfies { readonly [K in AccessKind]: AccessTable<K> }

  constructor(scopes: Scopes, hash: StateHash, removals: History<AccessRemoval>) {
    this.#removals = removals
    this.#scopes = scopes
    this.#hash = hash
  }

  of<K extends AccessKind>(kind: K): AccessTable<K> {
    return this.#tables[kind] as unknown as AccessTable<K>
  }

  apply(command: AccessCommand, index: number): CommandResult {
    return command.type === 'change-access' ? this.#change(command, index) : this.#bootstrap(command, index)
  }

  /** The ids of records that were deleted after an index, or undefined if some may be missing. */
  removedAfter(kind: AccessKind, index: number): readonly string[] | undefined {
    return this.#removals.after(index, (removal) => removal.kind === kind)?.map(({ id }) => id)
  }

  #change({ set, remove }: ChangeAccessCommand, index: number): CommandResult {
    const refused = accessKinds.map((kind) => this.#conflict(kind, set[kind] ?? [], remove[kind] ?? []))
    const reason = refused.find((each) => each !== undefined)
    if (reason !== undefined) return { refused: reason }
    for (const kind of accessKinds) for (const id of remove[kind] ?? []) this.#remove(kind, id, index)
    this.#holders.clear()
    for (const kind of accessKinds) for (const data of set[kind] ?? []) this.#put(kind, data, index)
    return { done: true }
  }

  #bootstrap({ token, resetIndex }: BootstrapAccessCommand, index: number): CommandResult {
    if (resetIndex !== this.bootstrappedAt) return { done: false }
    const refused = this.#conflict('tokens', [token], [])
    if (refused !== undefined) return { refused }
    this.bootstrappedAt = index
    this.#put('tokens', token, index)
    return { done: true }
  }

  /** Records that the same command changes or removes may release their names. */
  #conflict<K extends AccessKind>(
    kind: K,
    set: readonly AccessData[K][],
    remove: readonly string[],
  ): string | undefined {
    const changing = new Set([...remove, ...set.map(idOf[kind])].map(foldCase))
    const taken = set.find((data) => {
      const holder = this.of(kind).holder(data)
      return holder !== undefined && !changing.has(foldCase(idOf[kind](holder)))
    })
    if (!taken) return undefined
    if (!('name' in taken)) return 'another token has this SecretID'
    const what = kind === 'policies' ? 'Policy' : 'Role'
    return `Invalid ${what}: A ${what} with Name ${JSON.stringify(taken.name)} already exists`
  }

  #put<K extends AccessKind>(kind: K, data: AccessData[K], index: number): void {
    const old = this.of(kind).get(idOf[kind](data))
    const record = { ...data, createIndex: old?.createIndex ?? index, modifyIndex: index }
    this.of(kind).put(record)
    this.#moved(kind, index)
    this.#hash.text(JSON.stringify(record))
  }

  #remove(kind: AccessKind, id: string, index: number): void {
    const removed = this.of(kind).delete(id)
    if (!removed) return
    this.#moved(kind, index)
    this.#hash.text(id)
    this.#removals.add({ index, kind, id: idOf[kind](removed as never) })
    if (kind === 'policies') {
      for (const holder of ['roles', 'tokens'] as const) this.#unlink(holder, 'policies', removed, index)
    } else if (kind === 'roles') {
      this.#unlink('tokens', 'roles', removed, index)
    } else if (kind === 'authMethods') {
      this.#removeMadeWith(id, index)
    }
  }

  /** Removes a policy or role from all records that link to it. */
  #unlink(
    kind: 'roles' | 'tokens',
    links: 'policies' | 'roles',
    removed: AccessRecord<AccessKind>,
    index: number,
  ): void {
    const { id } = removed as AccessRecord<'policies'>
    const table = this.of(kind)
    const linksOf = (record: Grants & Partial<TokenRecord>): readonly string[] => record[links] ?? []
    const holders = this.#holders.get(`${kind} ${links}`) ?? holdersByLink(table.all(), linksOf)
    this.#holders.set(`${kind} ${links}`, holders)
    for (const holder of holders.get(id) ?? []) {
      const record = table.get(holder) as AccessRecord<typeof kind>
      this.#put(kind, { ...record, [links]: linksOf(record).filter((each) => each !== id) }, index)
    }
  }

  #removeMadeWith(authMethod: string, index: number): void {
    const isOurs = (record: { readonly authMethod: string }): boolean =>
      foldCase(record.authMethod) === foldCase(authMethod)
    for (const rule of this.of('bindingRules').all()) {
      if (isOurs(rule)) this.#remove('bindingRules', rule.id, index)
    }
    for (const token of this.of('tokens').all()) {
      if (isOurs(token)) this.#remove('tokens', token.accessorId, index)
    }
  }

  #moved(kind: AccessKind, index: number): void {
    this.#hash.number(index)
    this.#scopes.move(accessTopic(kind), index)
  }
}

/** For each linked id, the ids of the records that link to it, in their order. */
function holdersByLink(
  records: readonly AccessRecord<'roles' | 'tokens'>[],
  linksOf: (record: Grants) => readonly string[],
): ReadonlyMap<string, readonly string[]> {
  const holders = new Map<string, string[]>()
  for (const record of records) {
    const id = 'accessorId' in record ? record.accessorId : record.id
    for (const link of linksOf(record)) {
      const known = holders.get(link)
      if (!known) holders.set(link, [id])
      else if (known.at(-1) !== id) known.push(id)
    }
  }
  return holders
}

/** Records of one kind. */
class AccessTable<K extends AccessKind> {
  readonly #kind: K
  readonly #byId = new OrderedMap<AccessRecord<K>>()
  readonly #byName = new Map<string, AccessRecord<K>>()
  readonly #usage: ByteCount

  constructor(kind: K, usage: ByteCount) {
    this.#usage = usage
    this.#kind = kind
  }

  all(): readonly AccessRecord<K>[] {
    return this.#byId.valuesArray()
  }

  get(id: string): AccessRecord<K> | undefined {
    return this.#byId.get(foldCase(id))
  }

  /** `name` is the lower-case name of a policy or role, or the hash of a token's secret. */
  named(name: string): AccessRecord<K> | undefined {
    return this.#byName.get(name)
  }

  /** The record that currently has this one's id. */
  replacedBy(data: AccessData[K]): AccessRecord<K> | undefined {
    return this.get(idOf[this.#kind](data))
  }

  /** The record that currently has this one's name. */
  holder(data: AccessData[K]): AccessRecord<K> | undefined {
    const name = nameOf[this.#kind]?.(data)
    return name === undefined ? undefined : this.#byName.get(name)
  }

  put(record: AccessRecord<K>): void {
    const id = idOf[this.#kind](record)
    this.delete(id)
    this.#byId.set(foldCase(id), record)
    this.#usage.bytes += recordBytes(record)
    const name = nameOf[this.#kind]?.(record)
    if (name !== undefined) this.#byName.set(name, record)
  }

  delete(id: string): AccessRecord<K> | undefined {
    const record = this.get(id)
    if (!record) return undefined
    this.#byId.delete(foldCase(id))
    this.#usage.bytes -= recordBytes(record)
    const name = nameOf[this.#kind]?.(record)
    // Another record may have taken over the name in the same command.
    if (name !== undefined && this.#byName.get(name) === record) this.#byName.delete(name)
    return record
  }
}
