/** With `-spring`, one `-exclude` applies to the names of files and of properties. Finds where that misleads. */
import type { Fault, Problem } from '../../key-plan/problem.ts'
import { contextFinder, type ContextOf } from '../../key-plan/spring/contexts.ts'
import type { Converted } from './conversion.ts'
import { excluderOf, type Matcher } from './globs.ts'

interface Sides {
  readonly excludedFiles: readonly string[]
  readonly stored: readonly string[]
  readonly deleted: readonly string[]
  readonly prunes: boolean
}

export function misleadingExcludes(
  globs: readonly string[],
  { entries, protectorOf }: Converted,
  { excludedFiles, stored, deleted, prunes }: Sides,
): Problem[] {
  const contextOf = contextFinder(entries)
  const properties = entries.filter(({ spring }) => spring).map(({ name }) => name)
  const inSource = new Set(entries.map(({ name }) => name))
  const applications = new Set(properties.map((name) => withoutProfile(contextOf(name))))
  const removed = stored.filter(
    (name) => !inSource.has(name) && applications.has(withoutProfile(contextOf(name))),
  )
  const isExcluded = excluderOf(globs)
  const unspared = Map.groupBy([...properties.filter((name) => !isExcluded(name)), ...deleted], (name) =>
    inAnyProfile(name, contextOf),
  )

  /**
   * `db/`, for a folder of migrations, also drops `db.url`. And `data.sql` keeps a removed `spring.data.host`
   * from being pruned. A whole context is different: protecting it is the purpose of excluding its file.
   */
  function alsoProperty(file: string, matches: Matcher, protects: Matcher): Fault | undefined {
    const isKeptByChance = (name: string): boolean =>
      prunes &&
      (matches(name) || protects(name)) &&
      !protects(contextOf(name)) &&
      !excludedFiles.some((each) => name.startsWith(each))
    const property = properties.find(matches) ?? removed.find(isKeptByChance)
    return property ? { code: 'excludes-both', detail: `${file} and the property ${property}` } : undefined
  }

  /** `shop/db/password` spares the default, while the same file overwrites the password of prod. */
  function onlySomeProfiles(matches: Matcher): Fault | undefined {
    for (const name of [...properties, ...removed].filter(matches)) {
      const context = contextOf(name)
      const namesWholeProfile = context !== withoutProfile(context) && matches(context)
      const other = unspared.get(inAnyProfile(name, contextOf))?.find((each) => contextOf(each) !== context)
      if (other && !namesWholeProfile) return { code: 'excludes-some-profiles', detail: other }
    }
    return undefined
  }

  return globs.flatMap((glob) => {
    const matches = excluderOf([glob])
    const file = excludedFiles.find(matches)
    const fault = file ? alsoProperty(file, matches, protectorOf([glob])) : onlySomeProfiles(matches)
    return fault ? { ...fault, name: `-exclude=${glob}` } : []
  })
}

const withoutProfile = (context: string): string => context.replace(/(^|\/)([^,/]*),[^/]*\/$/, '$1$2/')

/** The same for each profile and spelling. Items of a list stay apart, because a pattern may name only one. */
function inAnyProfile(name: string, contextOf: ContextOf): string {
  const context = contextOf(name)
  return withoutProfile(context) + name.slice(context.length).replaceAll(/[-_]/g, '').toLowerCase()
}
