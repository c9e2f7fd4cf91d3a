/**
 * Finds settings for which Spring picks another value from the keys than from the files.
 *
 * Keys rank by context: `application`, `shop`, `application,prod`, `shop,prod`. Files with such names rank in
 * the same order, but a document for prod has only the rank of its file. So `shop.yml` overrides such a
 * document of `application.yml`, while among keys shop would lose its own database to the shared one.
 */
import { textOf } from '../content.ts'
import type { Problem } from '../problem.ts'
import { settingOf, type SpringKey, type SpringPlace } from './expand.ts'
import { folderOf } from './file-names.ts'

interface FileKey extends SpringKey {
  readonly fileName: string
  readonly origin?: string | undefined
}

type PlacedKey = FileKey & { readonly spring: SpringPlace }

/** The keys of one setting in one context. A list has several, which all come from one file. */
type Definition = readonly [PlacedKey, ...PlacedKey[]]

/**
 * The repository does not say how applications start. This assumes one active profile, and that
 * `spring.config.import` is in a file, as in the guide.
 */
export function otherRanks(keys: readonly FileKey[]): Problem[] {
  const bySetting = Map.groupBy(
    keys.filter((key): key is PlacedKey => key.spring !== undefined),
    ({ spring }) => folderOf(spring.application) + settingOf(spring.property),
  )
  const problems = new Map<PlacedKey, Problem>()
  for (const rivals of bySetting.values().flatMap(rivalsAmong)) {
    const [amongFiles, amongKeys] = [highest(rivals, fileRank), highest(rivals, keyRank)]
    if (amongFiles === amongKeys || contentOf(amongFiles) === contentOf(amongKeys)) continue
    const [loser] = amongFiles
    problems.set(loser, {
      code: 'other-rank',
      name: loser.origin ?? loser.fileName,
      detail: amongKeys[0].name,
    })
  }
  return [...problems.values()]
}

/** The definitions of one setting that each application sees with each profile. */
function* rivalsAmong(keys: readonly PlacedKey[]): Generator<Definition[]> {
  const shared = byProfile(keys.filter(isShared))
  for (const ofApplication of Map.groupBy(keys, ({ spring }) => spring.application).values()) {
    const own = byProfile(ofApplication)
    for (const profile of new Set([...shared.keys(), ...own.keys()]))
      yield [shared.get(''), own.get(''), shared.get(profile), own.get(profile)].filter((each) => !!each)
  }
}

const byProfile = (keys: readonly PlacedKey[]): ReadonlyMap<string, Definition> =>
  Map.groupBy(keys, ({ spring }) => spring.profile) as Map<string, [PlacedKey]>

const isShared = ({ spring }: PlacedKey): boolean => /(?:^|\/)application$/.test(spring.application)

/** What makes a key win, the weightiest first. */
type Rank = (key: PlacedKey) => readonly boolean[]

const keyRank: Rank = (key) => [key.spring.profile !== '', !isShared(key)]

const fileRank: Rank = (key) => [
  key.spring.isInProfileFile,
  !isShared(key),
  key.fileName.endsWith('.properties'),
  key.fileName.endsWith('.yml'),
  // Within one file, `expandForSpring` has refused every other order.
  key.spring.profile !== '',
]

function highest(rivals: readonly Definition[], rank: Rank): Definition {
  const score = ([key]: Definition): number => rank(key).reduce((sum, holds) => 2 * sum + Number(holds), 0)
  return rivals.reduce((best, each) => (score(each) > score(best) ? each : best))
}

const contentOf = (keys: Definition): string =>
  JSON.stringify(keys.map(({ spring, value }) => [spring.property, textOf(value)]))
