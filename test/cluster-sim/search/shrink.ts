/** Leaves out steps and settings for as long as a run still fails in the same way. */
import { planOf, type Plan } from '../plan.ts'
import { plainSettings, type Settings } from '../settings.ts'

/** A part of the plan of a seed. */
export interface Selection {
  readonly seed: number
  readonly receipts?: number | undefined
  /** The numbers of the steps, from 1. All if undefined. */
  readonly keep?: readonly number[] | undefined
  /** The settings that have their plain value. */
  readonly plain: readonly (keyof Settings)[]
}

export function select({ seed, receipts, keep, plain }: Selection): Plan {
  const { settings, steps } = planOf(seed, receipts)
  return {
    seed,
    settings: { ...settings, ...Object.fromEntries(plain.map((name) => [name, plainSettings[name]])) },
    steps: steps.filter((_, at) => keep?.includes(at + 1) ?? true),
  }
}

export const unusualSettings = (settings: Settings): (keyof Settings)[] =>
  (Object.keys(settings) as (keyof Settings)[]).filter((name) => settings[name] !== plainSettings[name])

/** `failedAtMs` is when the whole plan failed. */
export async function shrink(
  seed: number,
  failedAtMs: number,
  fails: (plan: Plan) => Promise<boolean>,
  receipts?: number,
): Promise<Selection> {
  const { steps, settings } = planOf(seed, receipts)
  const begun = steps.flatMap(({ atMs }, at) => (atMs <= failedAtMs ? [at + 1] : []))
  let best = { seed, receipts, keep: begun, plain: [] as (keyof Settings)[] }
  // The observation begins when the last step has ended, so even later steps can matter.
  if (!(await fails(select(best)))) best.keep = steps.map((_, at) => at + 1)
  const adopt = async (change: Partial<typeof best>): Promise<void> => {
    if (await fails(select({ ...best, ...change }))) best = { ...best, ...change }
  }
  for (let size = best.keep.length >> 1; size >= 1; size >>= 1)
    for (let end = best.keep.length; end > 0; end -= size)
      await adopt({ keep: best.keep.toSpliced(Math.max(0, end - size), Math.min(size, end)) })
  // Busy servers and large pools come with the bundle, which stays the same.
  for (const name of unusualSettings(settings))
    if (name !== 'hasBusyServers' && name !== 'hasLargePools') await adopt({ plain: [...best.plain, name] })
  return best
}
