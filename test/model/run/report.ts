import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Difference, Plan } from './topic.ts'

export const describeDifference = ({ step, subject, text }: Difference): string =>
  `  step ${step}: ${subject} ${text}`

export function describeSteps({ steps }: Plan): string {
  const lines = steps.map(
    ({ operation: { type, ...fields } }, at) => `  ${at + 1}. ${type} ${JSON.stringify(fields)}`,
  )
  return lines.join('\n').replaceAll('"', '').replaceAll(' {}', '')
}

/** Returns the path of a file that outlasts the run. A run of real agents may never fail in the same way again. */
export function save(name: string, text: string): string {
  const file = join(mkdtempSync(join(tmpdir(), 'proconsul-model-')), name)
  writeFileSync(file, text)
  return file
}
