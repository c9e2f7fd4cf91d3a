/** Finds the values in a configuration file that have no effect because the same file sets their name again. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { Members, type Member } from '../formats/members.ts'

interface Rules {
  /** HCL joins repeated blocks and lists. JSON keeps only the last. */
  readonly joinsRepeats: boolean
  /** Whether the blocks at this path are parts of one block, as `acl` is, and not a list, as `service` is. */
  readonly isSection: (path: string) => boolean
}

/** Returns paths such as `acl.default_policy`. `value` is parsed with `keepMembers`. */
export function overriddenIn(value: unknown, rules: Rules, path = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => overriddenIn(item, rules, path))
  if (!(value instanceof Members)) return []
  // Only the names of settings ignore case; those of metadata and headers do not.
  const isSection = path === '' || rules.isSection(path)
  const groups = Map.groupBy(value.all, ([name]) => (isSection ? name.toLowerCase() : name))
  return [...groups].flatMap(([name, members]) => {
    const inner = path === '' ? name : `${path}.${name}`
    if (isOverridden(members, rules)) return [inner]
    const values = members.map(([, each]) => each)
    if (!rules.isSection(inner)) return overriddenIn(values, rules, inner)
    const parts = values.flat().flatMap((part) => (part instanceof Members ? part.all : []))
    return overriddenIn(
      new Members(parts),
      { ...rules, joinsRepeats: rules.joinsRepeats || values.flat().length > 1 },
      inner,
    )
  })
}

function isOverridden(members: readonly Member[], { joinsRepeats }: Rules): boolean {
  const [lastName, last] = members.at(-1) as Member
  return members.some(([name, value]) => {
    if (value === null || isDeepStrictEqual(value, last)) return false
    const areCompound = typeof value === 'object' && typeof last === 'object'
    return !areCompound || (!joinsRepeats && name === lastName)
  })
}
