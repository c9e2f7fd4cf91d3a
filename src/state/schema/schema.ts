import { firstLevel, newestLevel } from '../../domain/format-level.ts'
import { coreConsulTypes } from '../../records/consul-types.ts'
import type { Command, RegisterCommand, TableCommand } from '../commands/command.ts'
import { coreCommands, isCoreType, otherNumbers } from '../commands/core-commands.ts'
import type { Topic } from '../reader.ts'
import { blockKind, kinds, levelOfKind, sectionKind } from '../snapshot/snapshot-format.ts'
import { permanentTopics } from '../topics.ts'
import { changeCommandOf } from './change-table.ts'
import type { CommandDeclaration, Mark, StateView, Table } from './table.ts'
import { tableTopic } from './table-topics.ts'

/** A kind of snapshot record that belongs to a declared table: its records, or its mark. */
export interface TableKind {
  readonly kind: number
  readonly table: Table
  readonly mark: Mark | undefined
}

/** The declared tables, by every number and name under which the log and snapshots refer to them. */
export class Schema {
  readonly tables: readonly Table[]
  readonly commands: readonly CommandDeclaration[]
  /** In the order of their numbers, which is that of snapshots. */
  readonly kinds: readonly TableKind[]
  /** The topics that an empty state has. */
  readonly permanentTopics: readonly Topic[]
  readonly #byKind: ReadonlyMap<number, TableKind>
  readonly #byType: ReadonlyMap<string, CommandDeclaration>
  readonly #byNumber: ReadonlyMap<number, CommandDeclaration>

  /** Throws if two declarations, or one and the core, share a number or a name. */
  constructor(tables: readonly Table[]) {
    // Hooks run in this order, so it must not depend on the order of the features.
    this.kinds = tables.flatMap(kindsOf).toSorted((a, b) => a.kind - b.kind)
    this.tables = this.kinds.flatMap(({ table, mark }) => (mark ? [] : [table]))
    this.commands = [...new Set(this.tables.flatMap(commandsOf))]
    const withTopic = this.tables.filter(({ released }) => released?.hasTopicWhileEmpty)
    this.permanentTopics = permanentTopics(withTopic.map(tableTopic))
    this.#byKind = new Map(this.kinds.map((each) => [each.kind, each]))
    this.#byType = new Map(this.commands.map((each) => [each.type, each]))
    this.#byNumber = new Map(this.commands.map((each) => [each.number, each]))
    refuseClashes(this)
  }

  table(name: string): Table {
    return this.tables.find((each) => each.name === name) ?? undeclared(name)
  }

  kind(number: number): TableKind | undefined {
    return this.#byKind.get(number)
  }

  /** A snapshot may only contain the kind if its `format` is at least this. Undefined for an unknown kind. */
  levelOfKind(number: number): number | undefined {
    const declared = this.#byKind.get(number)
    return declared ? (declared.table.level ?? firstLevel) : levelOfKind(number)
  }

  commandNumbered(number: number): CommandDeclaration | undefined {
    return this.#byNumber.get(number)
  }

  command(type: string): CommandDeclaration {
    const declared = this.#byType.get(type)
    if (!declared) throw new Error(`no table declares the command "${type}"; list its table in a feature`)
    return declared
  }

  mayUseReserve(command: Command): boolean {
    return this.#byType.get(command.type)?.mayUseReserve?.(command as TableCommand) ?? false
  }

  registrationIn(command: Command, state: StateView): RegisterCommand | undefined {
    return this.#byType.get(command.type)?.registration?.(command as TableCommand, state)
  }

  /** The format level that the cluster must have before the command may be written to the log. */
  levelOf(type: Command['type']): number {
    return (isCoreType(type) ? coreCommands[type] : this.command(type)).level ?? firstLevel
  }
}

export function undeclared(name: string): never {
  throw new Error(`there is no table "${name}"; list it in the tables of a feature`)
}

function kindsOf(table: Table): readonly TableKind[] {
  const { snapshotKind, mark } = table
  const records = { kind: snapshotKind, table, mark: undefined }
  return mark ? [records, { kind: mark.snapshotKind, table, mark }] : [records]
}

export function commandsOf(table: Table): readonly CommandDeclaration[] {
  return 'check' in table ? [changeCommandOf(table)] : table.command
}

type Claim = readonly [owner: string, value: string | number]

function refuseClashes({ tables, commands, kinds: declared }: Schema): void {
  const core = Object.entries(coreCommands)
  const numbers = [
    ...core.map(([type, { number }]): Claim => [type, number]),
    ...Object.entries(otherNumbers),
    ...commands.map(({ type, number }): Claim => [type, number]),
  ]
  const snapshotKinds = [
    ...Object.entries({ ...kinds, block: blockKind, section: sectionKind }),
    ...declared.map(({ kind, table, mark }): Claim => [(mark ?? table).name, kind]),
  ]
  const types = [...Object.keys(coreCommands), ...commands.map(({ type }) => type)]
  const consulTypes = tables.flatMap(({ name, consul }): Claim[] =>
    consul === 'none' ? [] : [[name, consul.type]],
  )
  requireDistinct(
    'name',
    tables.map(({ name, snapshotKind }) => [`kind ${snapshotKind}`, name]),
  )
  requireDistinct('command number', numbers)
  requireDistinct(
    'command type',
    types.map((type) => [type, type]),
  )
  requireDistinct('snapshot kind', snapshotKinds)
  requireDistinct('type in snapshots of Consul', [...Object.entries(coreConsulTypes), ...consulTypes])
  requireRange('command number', numbers, { min: 1, max: 255 })
  requireRange('snapshot kind', snapshotKinds, { min: 1, max: 255 })
  const levels = [
    ...tables.map(({ name, level = firstLevel }): Claim => [name, level]),
    ...commands.map(({ type, level = firstLevel }): Claim => [type, level]),
  ]
  requireRange('format level', levels, { min: firstLevel, max: newestLevel })
}

function requireDistinct(what: string, claims: readonly Claim[]): void {
  const owners = new Map<Claim[1], string>()
  for (const [owner, value] of claims) {
    const first = owners.get(value)
    if (first !== undefined) {
      throw new Error(`"${first}" and "${owner}" both have the ${what} ${value}; give the newer one another`)
    }
    owners.set(value, owner)
  }
}

function requireRange(
  what: string,
  claims: readonly Claim[],
  { min, max }: { min: number; max: number },
): void {
  for (const [owner, value] of claims) {
    if (Number.isInteger(value) && Number(value) >= min && Number(value) <= max) continue
    throw new Error(`"${owner}" has the ${what} ${value}; choose one from ${min} to ${max}`)
  }
}
