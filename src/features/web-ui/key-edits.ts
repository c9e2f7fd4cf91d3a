/** Writes to keys without their values, as far as a caller may see them. */
import type { Rights } from '../../api/rights.ts'
import { seesAuthorOf } from '../../api/reading/visibility.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Authorizer } from '../../ports/access.ts'
import { authorJson } from '../../state/author.ts'
import type { KeyEdit } from '../../state/reader.ts'

export const accessToNames = (rights: Rights): 'list' | 'read' =>
  rights.isListingRestricted ? 'list' : 'read'

/** Undefined if the viewer may not see the key. */
export function shownEdit(
  edit: KeyEdit,
  rights: Rights,
  viewer: Authorizer | undefined,
): KeyEdit | undefined {
  if (!viewer) return edit
  if (!viewer.allows('key', accessToNames(rights), edit.key)) return undefined
  return seesAuthorOf(edit.key, viewer) ? edit : { ...edit, author: undefined }
}

export function editJson({ key, index, writtenAt, kind, author, wasHeld }: KeyEdit): object {
  const Author = author === undefined ? undefined : authorJson(author)
  return { Index: index, Time: timeOfSeconds(writtenAt), Key: key, Kind: kind, Author, WasHeld: wasHeld }
}
