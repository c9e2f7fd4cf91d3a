/**
 * Guesses whether a session or an expiry owned a key, because versions record neither. An undo brings such a
 * key back for good. Patroni, for example, then takes a dead member for its leader, and holds no election. Pure.
 */
import type { KeyEdit } from '../api.d.ts'

/** A holder that stops in good order deletes its key with its own token, so only the name gives it away. */
export const isNamedLikeLock = (key: string): boolean => /(?:^|\/)(?:leader|\.?lock)$/i.test(key)

type Write = Pick<KeyEdit, 'Kind'> & { readonly Author?: KeyEdit['Author'] | undefined }

/** The servers delete without an author, and write nothing else in that change. */
export const mayBeAutomatic = (change: readonly Write[]): boolean =>
  change.every(({ Kind, Author }) => Kind === 'deleted' && !Author)
