/**
 * Who wrote a log entry: the accessor ID of a token, a line break and its description. A single string is the cheapest form per
 * write.
 */
export type Author = string

const descriptionLengthMax = 200

/** The description is a copy, so it stays when the token changes or is deleted. */
export function authorFrom(accessorId: string, description = ''): Author {
  const isLong = description.length > descriptionLengthMax
  return `${accessorId}\n${isLong ? `${description.slice(0, descriptionLengthMax - 1)}…` : description}`
}

export function authorJson(author: Author): { readonly AccessorID: string; readonly Description: string } {
  const at = author.indexOf('\n')
  return { AccessorID: author.slice(0, at), Description: author.slice(at + 1) }
}

/** For records that keep their author in two fields. Both are empty without ACLs. */
export function authorFields(author: Author = '\n'): {
  readonly accessorId: string
  readonly description: string
} {
  const { AccessorID, Description } = authorJson(author)
  return { accessorId: AccessorID, description: Description.toWellFormed() }
}
