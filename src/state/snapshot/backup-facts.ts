/** What `afterRestore` may know of a backup besides the records of its own table. */
import { withSentProxy } from '../../records/service.ts'
import { meshNameOf } from '../catalog/mesh-index.ts'
import type { ServiceRecord, Stamped } from '../records.ts'
import type { Schema } from '../schema/schema.ts'
import type { Table, TableRef } from '../schema/table.ts'
import { kinds, type Head } from './snapshot-format.ts'

export class BackupFacts {
  level = 0
  readonly meshNames: Set<string> = new Set()
  readonly #schema: Schema
  readonly #recordsByTable = new Map<string, Stamped[]>()

  /** `readers` are the tables whose `afterRestore` will run. */
  constructor(schema: Schema, readers: Iterable<Table>) {
    this.#schema = schema
    for (const { afterRestoreReads = [] } of readers)
      for (const { name } of afterRestoreReads) this.#recordsByTable.set(name, [])
  }

  note(kind: number, body: unknown): void {
    if (kind === kinds.head) this.level = (body as Head).format
    const meshName = kind === kinds.service && meshNameOf(withSentProxy(body as ServiceRecord))
    if (meshName) this.meshNames.add(meshName)
    const declared = this.#schema.kind(kind)
    if (declared && !declared.mark) this.#recordsByTable.get(declared.table.name)?.push(body as Stamped)
  }

  readonly recordsIn = <Row extends Stamped>({ name }: TableRef<Row>): readonly Row[] =>
    (this.#recordsByTable.get(name) ?? []) as Row[]
}
