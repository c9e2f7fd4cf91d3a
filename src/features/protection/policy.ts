/** Parses the metadata with which a service requests protection. Pure. */
import { duration, threshold, valueOf, window, type Option } from '../../domain/protection-options.ts'
import type { ServiceRecord } from '../../state/records.ts'
import type { Policy } from './records.ts'

const status: Option<'passing' | 'warning' | 'critical'> = {
  key: 'protect-status',
  parse: (text) => (['passing', 'warning', 'critical'] as const).find((each) => each === text),
  expected: 'passing, warning or critical',
}

const options: readonly Option<unknown>[] = [threshold, window, duration, status]

type Service = Pick<ServiceRecord, 'meta'>

export const hasOptions = ({ meta }: Service): boolean =>
  meta !== undefined && options.some(({ key }) => meta[key] !== undefined)

/** The worst status that the checks of this instance show while it is protected. */
export const shownStatusOf = (service: Service): 'passing' | 'warning' | 'critical' =>
  valueOf(status, service) ?? 'critical'

export interface Request {
  /** Undefined if no instance has a valid threshold above 0. */
  readonly policy: Policy | undefined
  /** What is wrong with the metadata, at most two sentences for each key. */
  readonly problems: readonly string[]
}

/** The highest valid value of each key applies to the whole service. */
export function requestOf(instances: readonly ServiceRecord[]): Request {
  const problems = options.flatMap((option) => invalidValueOf(option, instances) ?? [])
  const highest = (option: Option<number>): number | undefined => {
    const values = [...new Set(instances.flatMap((each) => valueOf(option, each) ?? []))]
    const [max, lower] = values.toSorted((a, b) => b - a)
    const winner = instances.find((each) => valueOf(option, each) === max)?.meta?.[option.key]
    if (lower !== undefined) {
      problems.push(
        `instances disagree about ${option.key}, so the highest applies: ${winner}; set the same value on all of them`,
      )
    }
    return max
  }
  const share = highest(threshold)
  const windowMs = highest(window) ?? window.default
  const durationMs = highest(duration) ?? duration.default
  if (share === undefined && problems.length === 0 && instances.some(hasOptions)) {
    problems.push(
      `no instance has ${threshold.key}, so there is no protection; set it to ${threshold.expected}`,
    )
  }
  return { policy: share ? { threshold: share, windowMs, durationMs } : undefined, problems }
}

function invalidValueOf(option: Option<unknown>, instances: readonly ServiceRecord[]): string | undefined {
  const { key, expected } = option
  const wrong = instances.find(
    (each) => each.meta?.[key] !== undefined && valueOf(option, each) === undefined,
  )
  if (!wrong) return undefined
  const where = `instance ${JSON.stringify(wrong.id)} on node ${JSON.stringify(wrong.node)}`
  return `${key}=${JSON.stringify(wrong.meta?.[key])} of ${where} is ignored; set it to ${expected}`
}
