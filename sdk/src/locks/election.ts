import type { Client } from '../client.ts'
import { acquire, reacquire, type Lock, type LockOptions } from './lock.ts'

/**
 * Runs `lead` while this process is the leader, and returns its result. If the leadership is lost, `lead` should return; then this
 * process waits to become the leader again.
 */
export async function lead<T>(
  client: Client,
  key: string,
  run: (leadership: Lock) => Promise<T> | T,
  options: LockOptions,
): Promise<T> {
  for (let obtain = acquire; ; obtain = reacquire) {
    const leadership = await obtain(client, key, options)
    try {
      const result = await run(leadership)
      if (!leadership.signal.aborted) return result
    } catch (error) {
      // Work that was stopped because the leadership was lost usually ends with an error.
      if (!leadership.signal.aborted) throw error
    } finally {
      await leadership.release()
    }
  }
}
