/**
 * Whether the config entries were written in this datacenter or are replicas. Metadata is immutable, so each switch is
 * a new key. Without any key, the entries count as replicas, as in release 0.5.0.
 */
import type { Registry } from '../../../ports/registry.ts'
import type { StateReader } from '../../../state/reader.ts'

type Origin = 'own' | 'copied'

function lastSwitch(state: StateReader): { readonly count: number; readonly origin: string } {
  let count = 0
  while (state.metadata(`entries-origin ${count + 1}`) !== undefined) count++
  return { count, origin: state.metadata(`entries-origin ${count}`) ?? 'copied' }
}

export const hasOwnEntries = (state: StateReader): boolean => lastSwitch(state).origin === 'own'

export async function switchOrigin(
  registry: Pick<Registry, 'state' | 'write'>,
  value: Origin,
): Promise<void> {
  const { count, origin } = lastSwitch(registry.state)
  if (origin !== value)
    await registry.write({ type: 'set-metadata', key: `entries-origin ${count + 1}`, value })
}
