/** Whether the config entries were written in this datacenter. Without a mark, they count as replicas, as in release 0.5.0. */
import { originOf, setOrigin } from '../../../ports/origin.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { StateReader } from '../../../state/reader.ts'

export const hasOwnEntries = (state: StateReader): boolean => originOf(state, 'entries') === 'own'

export async function switchOrigin(
  registry: Pick<Registry, 'state' | 'write'>,
  value: 'own' | 'copied',
): Promise<void> {
  if (hasOwnEntries(registry.state) !== (value === 'own')) await setOrigin(registry, 'entries', value)
}
