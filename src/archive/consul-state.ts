import { hash } from 'node:crypto'
import { Conversion, isConsulSnapshot, type Omission } from './consul/index.ts'
import type { Table } from '../state/index.ts'

export { formatLosses } from '../state/index.ts'
export { isConsulSnapshot, type Omission }

/** Passes on our own `state.bin` unchanged, and converts Consul's. `omit` receives what is left out. See `Conversion` for `logIndex`. */
export async function* inOurFormat(
  tables: readonly Table[],
  state: AsyncIterable<Buffer>,
  omit: (omission: Omission) => void,
  logIndex = 0,
): AsyncGenerator<Buffer> {
  let conversion: Conversion | undefined
  let isFirst = true
  for await (const chunk of state) {
    if (isFirst && isConsulSnapshot(chunk)) conversion = new Conversion(tables, sha256, omit, logIndex)
    isFirst = false
    if (conversion) yield* conversion.add(chunk)
    else yield chunk
  }
  if (conversion) yield* conversion.end()
}

const sha256 = (text: string): string => hash('sha256', text, 'base64')

/** How many records of each type there are, such as `3 service-defaults, 1 peering`. */
export function countsInWords(omissions: readonly Omission[]): string {
  const groups = Map.groupBy(omissions, ({ type }) => type)
  return [...groups].map(([type, { length }]) => `${length} ${type}`).join(', ')
}
