/** Combines the findings about a call's steps, and about its different paths, into a verdict. */
import type { Finding, Status } from './facts.ts'

export type Verdict = 'yes' | 'partly' | 'no' | 'unknown'

export interface Judgement {
  readonly verdict: Verdict
  readonly findings: readonly Finding[]
}

const verdicts: Readonly<Record<Status, Verdict>> = {
  ok: 'yes',
  warning: 'yes',
  unchecked: 'yes',
  partly: 'partly',
  failed: 'no',
  unknown: 'unknown',
}

const isAny = (all: readonly Judgement[], ...wanted: readonly Verdict[]): boolean =>
  all.some(({ verdict }) => wanted.includes(verdict))

const findingsOf = (all: readonly Judgement[]): Finding[] => all.flatMap(({ findings }) => findings)

const replacing = (findings: readonly Finding[], old: readonly Status[], status: Status): Finding[] =>
  findings.map((finding) => (old.includes(finding.status) ? { ...finding, status } : finding))

/** A call must pass all steps. */
export function allOf(steps: readonly (Finding | Judgement)[]): Judgement {
  const all = steps.map((step) =>
    'verdict' in step ? step : { verdict: verdicts[step.status], findings: [step] },
  )
  const verdict = (['no', 'unknown', 'partly'] as const).find((each) => isAny(all, each)) ?? 'yes'
  return { verdict, findings: findingsOf(all) }
}

/** Combines paths that each get some of the calls. There must be at least one. */
export function sharedBy(paths: readonly Judgement[]): Judgement {
  if (paths.every(({ verdict }) => verdict === 'no')) return { verdict: 'no', findings: findingsOf(paths) }
  const findings = replacing(findingsOf(paths), ['failed'], 'partly')
  if (isAny(paths, 'yes', 'partly') && isAny(paths, 'no', 'partly')) return { verdict: 'partly', findings }
  return { verdict: isAny(paths, 'unknown') ? 'unknown' : 'yes', findings }
}

/** Marks a judgement as undetermined, because its premises may be false. An accompanying finding must give the reason. */
export function doubted({ findings }: Judgement): Judgement {
  return { verdict: 'unknown', findings: replacing(findings, ['failed', 'partly'], 'unknown') }
}

/** Exactly one of the cases is true, but it is unknown which. If they agree, the first one's findings are enough. */
export function whichever(cases: readonly Judgement[], question: Finding): Judgement {
  const [first] = cases
  if (first && cases.every(({ verdict }) => verdict === first.verdict)) return first
  return doubted({ verdict: 'unknown', findings: [question, ...findingsOf(cases)] })
}
