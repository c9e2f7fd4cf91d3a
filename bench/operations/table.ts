/** Judges the times, and prints them with the worst gap first. */

/** A median in milliseconds. */
export type Time = number | 'failed'

export interface Result {
  readonly title: string
  readonly isAboutOne: boolean
  /** By product, at the usual size and at the large one. */
  readonly times: Readonly<Record<string, readonly Time[]>>
}

const ratioMax = 1.5
const gapMsMax = 1
/** Lower than the gap, because a walk over all items starts small. */
const growthMsMax = 0.3
const sizes = [0, 1]

function msOf({ times }: Result, product: string, size: number): number {
  const time = times[product]?.[size]
  return typeof time === 'number' ? time : Number.NaN
}

const exceeds = (ms: number, otherMs: number, marginMs: number): boolean =>
  ms >= ratioMax * otherMs && ms >= otherMs + marginMs

export const isSlower = (result: Result): boolean =>
  sizes.some((size) => exceeds(msOf(result, 'proconsul', size), msOf(result, 'consul', size), gapMsMax))

export const isGrowing = (result: Result): boolean =>
  result.isAboutOne && exceeds(msOf(result, 'proconsul', 1), msOf(result, 'proconsul', 0), growthMsMax)

/** An earlier release may lack the operation. */
export const hasFailed = ({ times }: Result): boolean =>
  [times['proconsul'], times['consul']].flat().includes('failed')

/** The worse of the two sizes. */
const gapOf = (result: Result): number =>
  Math.max(...sizes.map((size) => msOf(result, 'proconsul', size) / msOf(result, 'consul', size)))

const growthOf = (result: Result): number => msOf(result, 'proconsul', 1) / msOf(result, 'proconsul', 0)

const verdicts = { failed: hasFailed, slower: isSlower, grows: isGrowing }
const verdictsOf = (result: Result): string[] =>
  Object.entries(verdicts).flatMap(([name, applies]) => (applies(result) ? [name] : []))

function byGap(a: Result, b: Result): number {
  const worstFirst = (of: (result: Result) => number): number => (of(b) || 0) - (of(a) || 0)
  return (
    worstFirst((result) => Math.sign(verdictsOf(result).length)) || worstFirst(gapOf) || worstFirst(growthOf)
  )
}

const figure = (value: number): string =>
  Number.isNaN(value) ? '' : value.toFixed(value < 1 ? 2 : value < 10 ? 1 : 0)

function cellsOf(result: Result, products: readonly string[]): string[] {
  const times = products.map((product) => {
    const both = sizes.map((size) => figure(msOf(result, product, size)))
    return both.includes('') ? '' : both.join(', ')
  })
  const ratios = [gapOf(result), growthOf(result)].map(figure)
  return [`\`${result.title}\``, ...times, ...ratios, verdictsOf(result).join(', ')]
}

function countsOf(results: readonly Result[]): string {
  const count = (applies: (result: Result) => boolean): number => results.filter(applies).length
  const compared = `${count((result) => gapOf(result) > 0)} beside Consul`
  const faster = `${count((result) => gapOf(result) <= 1)} as fast at both sizes`
  const marked = Object.entries(verdicts).map(([name, applies]) => `${count(applies)} *${name}*`)
  return `**${results.length} operations**: ${[compared, faster, ...marked].join(', ')}`
}

/** The counts are a row, because the manual takes only the table. */
export function tableOf(results: readonly Result[], products: readonly string[], showsAll: boolean): string {
  const titles = products.map((name) => name.replace(/^./, (first) => first.toUpperCase()))
  const head = ['ms at the usual size, and at the large one', ...titles, 'Gap', 'Growth', 'Misses the aim']
  const shown = results.filter((result) => showsAll || verdictsOf(result).length > 0).toSorted(byGap)
  return [
    head,
    head.map((_, at) => (at === 0 || at === head.length - 1 ? '---' : '---:')),
    head.map((_, at) => (at === 0 ? countsOf(results) : '')),
    ...shown.map((result) => cellsOf(result, products)),
  ]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n')
}
