import type { Plan } from './plan.ts'
import type { Difference } from './run.ts'

export const describeDifference = ({ step, subject, text }: Difference): string =>
  `  step ${step}: ${subject} ${text}`

export function describeSteps({ steps }: Plan): string {
  const lines = steps.map(
    ({ operation: { type, ...fields } }, at) => `  ${at + 1}. ${type} ${JSON.stringify(fields)}`,
  )
  return lines.join('\n').replaceAll('"', '').replaceAll(' {}', '')
}
