/** A run, as its reader wants it. */
import { environmentPrefix } from '../../support/test-namespace.ts'
import { formatLine } from '../report.ts'
import { promises } from '../truth/promises.ts'
import type { Outcome } from './attempt.ts'
import { unusualSettings, type Selection } from './shrink.ts'

export function storyOf({ plan, story, violation, expected, isAbandoned }: Outcome): string {
  const settings = unusualSettings(plan.settings).map((name) => `${name} = ${plan.settings[name]}`)
  const ending = violation
    ? [
        formatLine({ ...violation, text: `BROKEN: ${violation.text}` }),
        `Promise "${violation.promise}": ${promises[violation.promise]}`,
      ]
    : [
        isAbandoned
          ? 'The run is abandoned without a verdict.'
          : `Every ${expected.length > 0 ? 'other ' : ''}promise holds.`,
      ]
  return [
    `Seed ${plan.seed}, with ${settings.join(', ') || 'plain settings'}:`,
    ...story.map(formatLine),
    ...ending,
  ].join('\n')
}

export function commandFor({ seed, receipts, keep, plain }: Selection): string {
  const flags = [
    `--seed=${seed}`,
    ...(receipts ? [`--receipts=${receipts}`] : []),
    ...(keep ? [`--keep=${keep.join() || 0}`] : []),
    ...(plain.length > 0 ? [`--plain=${plain.join()}`] : []),
  ]
  return `${environmentPrefix}npm run simulate -- ${flags.join(' ')}`
}
