/** Where the records of a replicated table come from. Metadata is immutable, so each switch is a new key. */
import type { StateReader } from '../state/reader.ts'
import type { Registry } from './registry.ts'

export type OriginSubject = 'entries' | 'policies' | 'roles' | 'tokens'

function lastSwitch(state: StateReader, subject: OriginSubject): number {
  let count = 0
  while (state.metadata(`${subject}-origin ${count + 1}`) !== undefined) count++
  return count
}

export const originOf = (state: StateReader, subject: OriginSubject): string | undefined =>
  state.metadata(`${subject}-origin ${lastSwitch(state, subject)}`)

export async function setOrigin(
  registry: Pick<Registry, 'state' | 'write'>,
  subject: OriginSubject,
  value: string,
): Promise<void> {
  const { state } = registry
  if (originOf(state, subject) !== value)
    await registry.write({
      type: 'set-metadata',
      key: `${subject}-origin ${lastSwitch(state, subject) + 1}`,
      value,
    })
}
