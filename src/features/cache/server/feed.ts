/** One subject as all tokens of one audience see it. Encodes each change once, however many hosts follow it. */
import { ownBytes } from '../../../base/own-bytes.ts'
import { forEachInSteps } from '../../../base/steps.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { StateReader } from '../../../state/reader.ts'
import { diff, patch, type Edit } from '../edits.ts'
import { encodeMessage, kindOf, type Change, type Marks, type Subject } from '../protocol.ts'
import { shapes } from '../rows.ts'
import { addHashes, fingerprintOf, type Fingerprint } from './fingerprint.ts'
import type { Source } from './sources.ts'

/** Agents forward reads of larger subjects. */
export const rowsMax = 20_000
const bytesMax = 16 * 1_048_576
/** A host that misses more changes than this receives all rows. */
const recentMax = 64
const recentBytesMax = 262_144

type Header = Pick<Change, 'version' | 'index' | 'applied' | 'marks'>

interface Content {
  readonly header: Header
  readonly rows: readonly unknown[]
  readonly fingerprints: readonly Fingerprint[]
}

/** The lines that bring a host to `version`. */
export interface Update {
  readonly version: string
  readonly lines: readonly Buffer[]
}

/** What an agent receives instead of rows. */
export function refusalOf(subject: Subject, refused: NonNullable<Marks['refused']>): Update {
  const { header } = refusedContent(refused)
  return { version: header.version, lines: [encodeMessage({ change: { subject, ...header, edits: [] } })] }
}

function refusedContent(refused: NonNullable<Marks['refused']>): Content {
  return {
    header: { version: refused, index: 1, applied: 0, marks: { refused } },
    rows: [],
    fingerprints: [],
  }
}

export class Feed {
  readonly source: Source
  readonly #subject: Subject
  /** The token that opened the feed, which filters for all that share it. Undefined if they may see everything. */
  readonly #viewer: Authorizer | undefined
  readonly #encode: (row: unknown) => unknown
  #content: Content | undefined
  /** The latest changes, oldest first, each with the version that it applies to. */
  #recent: { readonly base: string; readonly line: Buffer }[] = []
  #whole: Promise<Update> | undefined

  constructor(subject: Subject, source: Source, viewer: Authorizer | undefined) {
    this.#subject = subject
    this.source = source
    this.#viewer = viewer
    this.#encode = (shapes[kindOf(subject)].encode ?? ((row) => row)) as (row: unknown) => unknown
  }

  get version(): string | undefined {
    return this.#content?.header.version
  }

  get isEmpty(): boolean {
    return this.#content?.rows.length === 0
  }

  /**
   * Reads the state again, and resolves with true if the version changed. `onRead` runs in the turn of the event loop
   * in which it reads. Calls must not overlap.
   */
  async refresh(state: Pick<StateReader, 'applied'>, onRead: () => void): Promise<boolean> {
    let applied = 0
    const reading = await this.source.read(this.#viewer, () => {
      applied = state.applied
      onRead()
    })
    if (typeof reading === 'string') return this.#replace(refusedContent(reading))
    const { index, rows, marks } = reading
    if (rows.length > rowsMax) return this.#replace(refusedContent('too-large'))

    const edits = diff(this.#content?.rows ?? [], rows)
    const fingerprints = await this.#fingerprintsAfter(edits)
    if (fingerprints.reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax) {
      return this.#replace(refusedContent('too-large'))
    }
    const { frame, sharedNames, ...flags } = marks
    const longMark = frame ?? sharedNames
    const start = longMark ? fingerprintOf(longMark, (same) => same).hash : 0
    const digest = fingerprints.reduce((sum, { hash }) => addHashes(sum, hash), start)
    const version = [index, digest.toString(36), ...Object.entries(flags).flat()].join('.')
    return this.#replace({ header: { version, index, applied, marks }, rows, fingerprints }, edits)
  }

  /** The recent changes since `version` if they are available, and otherwise all rows. Call it after `refresh`. */
  since(version: string): Update | Promise<Update> {
    const { header, rows } = this.#content as Content
    const from = this.#recent.findLastIndex(({ base }) => base === version)
    if (from >= 0) return { version: header.version, lines: this.#recent.slice(from).map(({ line }) => line) }
    return (this.#whole ??= this.#line(
      header,
      rows.map((row) => ({ row })),
    ).then((line) => ({ version: header.version, lines: [line] })))
  }

  /** Frees the text of all rows, which only new hosts need. */
  trim(): void {
    this.#whole = undefined
  }

  async #fingerprintsAfter(edits: readonly Edit<unknown>[]): Promise<readonly Fingerprint[]> {
    const of = (row: unknown): Fingerprint => fingerprintOf(row, this.#encode)
    await forEachInSteps(edits, (edit) => 'row' in edit && of(edit.row))
    return patch(this.#content?.fingerprints ?? [], edits, of)
  }

  async #replace(content: Content, edits: readonly Edit<unknown>[] = []): Promise<boolean> {
    const base = this.version
    const isNew = base !== content.header.version
    const line = isNew && base !== undefined && (await this.#line({ ...content.header, base }, edits))
    // Even if nothing changed: after a restore, equal rows are new objects.
    this.#content = content
    this.#whole = undefined
    if (line) this.#remember(base as string, line)
    return isNew
  }

  #remember(base: string, line: Buffer): void {
    const recent = [...this.#recent.slice(1 - recentMax), { base, line: ownBytes(line) }]
    let bytes = recent.reduce((sum, each) => sum + each.line.length, 0)
    while (recent.length > 1 && bytes > recentBytesMax) bytes -= recent.shift()?.line.length ?? 0
    this.#recent = recent
  }

  async #line(header: Header & Pick<Change, 'base'>, edits: readonly Edit<unknown>[]): Promise<Buffer> {
    const texts: string[] = []
    const add = (edit: Edit<unknown>): number =>
      texts.push(JSON.stringify('row' in edit ? { row: this.#encode(edit.row) } : edit))
    await forEachInSteps(edits, add)
    const start = JSON.stringify({ subject: this.#subject, ...header }).slice(0, -1)
    return Buffer.from(`{"change":${start},"edits":[${texts.join(',')}]}}\n`)
  }
}
