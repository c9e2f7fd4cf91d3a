import type { Difference, Plan } from './topic.ts'

export const describeDifference = ({ step, subject, text }: Difference): string =>
  `  step ${step}: ${subject} ${text}`

export function describeSteps({ steps }: Plan): string {
  const lines = steps.map(
    ({ operation: { type, ...fields } }, at) => `  ${at + 1}. ${type} ${JSON.stringify(fields)}`,
  )
  return lines.join('\n').replaceAll('"', '').replaceAll(' {}', '')
}
