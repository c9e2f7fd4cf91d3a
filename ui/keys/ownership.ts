/**
 * Whether a session or an expiry owned a key. An undo brings such a key back for good. Patroni, for example,
 * then takes a dead member for its leader, and holds no election. Pure.
 */
import type { KeyEdit } from '../../sdk/src/gen/api.ts'

/** A holder that stops in good order deletes its key with its own token, so only the name gives it away. */
export const isNamedLikeLock = (key: string): boolean => /(?:^|\/)(?:leader|\.?lock)$/i.test(key)

type Write = Pick<KeyEdit, 'Kind' | 'WasHeld'> & { readonly Author?: KeyEdit['Author'] | undefined }

/** Versions from before format level 11 do not say. But the servers delete without an author, and write nothing else in that change. */
export const mayHaveBeenHeld = ({ WasHeld }: Write, change: readonly Write[]): boolean =>
  WasHeld ?? change.every(({ Kind, Author }) => Kind === 'deleted' && !Author)
