/** Plain sums over a run, for which no fault is an excuse. Lower is better. */

/** `noise`: how far the timing of a run alone may move the score. */
const table = {
  unofferedSeconds: { label: 'seconds in which a healthy instance was not offered', noise: 10 },
  deadOfferedSeconds: { label: 'seconds in which a dead one was offered', noise: 10 },
  failedCalls: { label: 'failed calls', noise: 20 },
  unpagedSeconds: { label: 'seconds of outage without a page', noise: 15 },
  falsePages: { label: 'pages without an outage', noise: 0.5 },
}
/** Added to the noise, as a share of the earlier score. */
const relativeNoise = 0.25

/** A call or a lookup that takes longer counts as failed. */
export const patienceMs = 5_000

export type ScoreName = keyof typeof table
export type Scores = Record<ScoreName, number>
export type ScorePair = readonly [before: Scores, after: Scores]

const names = Object.keys(table) as ScoreName[]

export const sumOf = (all: readonly Scores[]): Scores =>
  Object.fromEntries(names.map((name) => [name, all.reduce((sum, each) => sum + each[name], 0)])) as Scores

export const noScores = (): Scores => sumOf([])

/** The scores that are clearly worse in more than half of these runs of one plan. */
export function worseScores(runs: readonly ScorePair[]): ScoreName[] {
  const timesWorse = (name: ScoreName): number =>
    runs.filter(([before, after]) => after[name] > before[name] * (1 + relativeNoise) + table[name].noise)
      .length
  return names.filter((name) => 2 * timesWorse(name) > runs.length)
}

/** A small loss in many plans: the sum has grown by over 5 %, and by over three standard deviations of random differences. */
export function worseSums(plans: readonly ScorePair[]): ScoreName[] {
  const [before, after] = [sumOf(plans.map(([each]) => each)), sumOf(plans.map(([, each]) => each))]
  return names.filter((name) => {
    const deviation = Math.hypot(...plans.map(([one, other]) => other[name] - one[name]))
    return after[name] - before[name] > Math.max(0.05 * before[name], 3 * deviation)
  })
}

export function formatScores(
  columns: readonly (readonly [heading: string, scores: Scores])[],
  worse: readonly ScoreName[] = [],
): string {
  const row = (label: string, cells: readonly (string | number)[]): string =>
    label.padEnd(52) + cells.map((cell) => String(cell).padStart(9)).join('')
  const rows = names.map((name) =>
    row(table[name].label, [
      ...columns.map(([, scores]) => Math.round(scores[name])),
      ...(worse.includes(name) ? ['WORSE'] : []),
    ]),
  )
  return [
    row(
      '',
      columns.map(([heading]) => heading),
    ),
    ...rows,
  ].join('\n')
}
