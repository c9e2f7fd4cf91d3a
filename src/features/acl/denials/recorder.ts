import { DenialTable, type DenialRow } from '../../../access/denial-table.ts'
import { withoutSecrets } from '../../../api/loggable-url.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Origin } from '../../../ports/access.ts'
import type { Denial, DenialRecorder } from '../../../ports/denials.ts'

const nameBytesMax = 256

/** Never splits a character. */
const shortened = (text: string): string =>
  text.length * 3 <= nameBytesMax
    ? text
    : text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(nameBytesMax)).read)

/** The denials that this agent has decided, and on a server those that client agents have reported to it. */
export class Denials implements DenialRecorder {
  readonly table: DenialTable
  readonly startMs: number
  /** Runs after each new denial. */
  onNote = (): void => {}
  readonly #nodeName: string

  constructor(nodeName: string, rowsMax: number, clock: Pick<Clock, 'nowMs'>) {
    this.table = new DenialTable(rowsMax, () => clock.nowMs())
    this.startMs = clock.nowMs()
    this.#nodeName = nodeName
  }

  note({ accessorId, result, right, lacksNodes }: Denial, origin?: Origin): void {
    this.add({ accessorId, result, right, lacksNodes, count: 1, ageMs: 0 }, origin)
  }

  /** A flood of denials comes here, and spreading objects would take most of its time. */
  add(row: Omit<DenialRow, 'hosts'>, origin?: Origin): void {
    const { accessorId, result, lacksNodes, count, ageMs, right: asked } = row
    const name = asked ? shortened(withoutSecrets(asked.name, origin?.secret ?? '')) : ''
    const right = asked && name !== asked.name ? { ...asked, name } : asked
    const isAltered = row.isAltered === true || right !== asked
    const hosts = [shortened(origin?.host ?? this.#nodeName)]
    this.table.add({ accessorId, result, right, lacksNodes, count, ageMs, hosts, isAltered })
    this.onNote()
  }
}
