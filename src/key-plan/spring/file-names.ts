/** Finds the profile in a file's name. Spring's file is `shop-prod.yaml`, but its keys lie below `shop,prod/`. */

export interface FileContext {
  /** With the folders before it. */
  readonly application: string
  readonly profile?: string | undefined
}

const usualProfile =
  /^(?:default|dev|development|local|test|qa|uat|beta|stage|staging|prod|production|docker|cloud)$/

/**
 * `stem` is a path without its extension, and `stems` has those of all files. `profiles` are those that the user
 * has listed.
 *
 * `order-service` may be an application, or the profile `service` of `order`. After a wrong guess, Spring would
 * never read the keys. So a name that merely looks like a profile is `unclear` until the user lists them.
 */
export function contextOfFile(
  stem: string,
  stems: ReadonlySet<string>,
  profiles?: readonly string[],
): FileContext | { readonly unclear: string } {
  const nameAt = stem.lastIndexOf('/') + 1
  const splitsAt = (marks: RegExp) =>
    [...stem.matchAll(marks)]
      .filter(({ index }) => index >= nameAt)
      .map(({ index }) => ({
        application: stem.slice(0, index),
        profile: stem.slice(index + 1),
      }))
  const splits = splitsAt(/(?<=[^/])-(?!$)/g)
  const certain =
    splitsAt(/,(?!$)/g)[0] ??
    splits.find(
      ({ application, profile }) => /(?:^|\/)application$/.test(application) || profiles?.includes(profile),
    ) ??
    splits.find(({ application, profile }) => stems.has(application) && usualProfile.test(profile))
  if (certain) return certain
  const possible = splits.findLast(
    ({ application, profile }) => stems.has(application) || usualProfile.test(profile),
  )
  return possible && !profiles ? { unclear: possible.profile } : { application: stem }
}

/** Whether it looks so by itself, whatever other files there are. */
export const endsWithProfile = (stem: string): boolean =>
  /(?:^|\/)application-[^/]+$/.test(stem) || usualProfile.test(/-(\w+)$/.exec(stem)?.[1] ?? '')

/** The names that a key would have if it were named after its file: `shop,prod/a` is from `shop-prod` or `shop`. */
export const namesByFile = (key: string): string[] => [key, key.replace(',', '-'), key.replace(/,[^/]*/, '')]

/** With its final slash, or empty at the top. */
export const folderOf = (name: string): string => name.slice(0, name.lastIndexOf('/') + 1)
