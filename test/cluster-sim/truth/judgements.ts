/** Counts the judgements that accepted either answer, so that relaxing a check has a visible price. */

const subjects = {
  disturbed: 'health of instances during faults and their aftermath',
  calm: 'health of instances otherwise',
  keys: 'values of keys',
  tags: 'role tags',
  failover: 'calls at other agents while a server is killed or silent',
  histories: 'histories too ambiguous to check for linearizability',
}
type Subject = keyof typeof subjects
const names = Object.keys(subjects) as Subject[]

interface Tally {
  all: number
  undecided: number
}

export type Judgements = Readonly<Record<Subject, Tally>>

export const noJudgements = (): Judgements =>
  Object.fromEntries(names.map((name) => [name, { all: 0, undecided: 0 }])) as Judgements

export function countJudgement(tally: Tally, isUndecided: boolean): void {
  tally.all++
  if (isUndecided) tally.undecided++
}

export function addJudgements(sum: Judgements, more: Judgements): void {
  for (const name of names) {
    sum[name].all += more[name].all
    sum[name].undecided += more[name].undecided
  }
}

const undecidedShare = ({ all, undecided }: Tally): number => undecided / Math.max(1, all)

export function describeJudgements(judgements: Judgements): string {
  const lineOf = (name: Subject): string =>
    `  ${subjects[name]}: ${Math.round(100 * undecidedShare(judgements[name]))} % of ${judgements[name].all}`
  return ['Judgements that accepted either answer:', ...names.map(lineOf)].join('\n')
}
