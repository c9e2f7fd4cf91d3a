import { setFlagsFromString } from 'node:v8'

/**
 * For client agents. If a collection finds most objects from one place in the code alive, as during a burst of
 * requests, V8 allocates them in the old generation from then on. There, each keeps its finished request alive
 * until the next full collection. Servers keep that policy, because their records do live long.
 *
 * As with `letHeapGrowAfter`, V8 then rejects saved compiled code, so this waits until the agent has started.
 */
export async function stopPretenuringAfter<T>(start: Promise<T>): Promise<T> {
  const started = await start
  setFlagsFromString('--no-allocation-site-pretenuring')
  return started
}
