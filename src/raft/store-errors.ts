/** Errors of the stores that a server survives. Any other error stops it. */
import { isOverQuota } from '../system/files/disk-space.ts'

export type Shortage = 'disk-full' | 'out-of-files'

/** The operation failed for lack of a resource, and may be retried. */
export function withShortage<E extends Error>(error: E, shortage: Shortage): E {
  return Object.assign(error, { shortage })
}

export function shortageOf(error: unknown): Shortage | undefined {
  return (error as { readonly shortage?: Shortage } | undefined)?.shortage
}

/** The resource that a system error reports as exhausted, if any. */
export function systemShortage(error: unknown): Shortage | undefined {
  const reason = error as NodeJS.ErrnoException
  if (reason.code === 'ENOSPC' || isOverQuota(reason)) return 'disk-full'
  return reason.code === 'EMFILE' || reason.code === 'ENFILE' ? 'out-of-files' : undefined
}

/** Stored data is not what was written. `damage` names the file. */
export function withDamage<E extends Error>(error: E, damage: string): E {
  return Object.assign(error, { damage })
}

export function damageOf(error: unknown): string | undefined {
  return (error as { readonly damage?: string } | undefined)?.damage
}
