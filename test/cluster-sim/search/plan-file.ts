/** A plan as JSON, without the settings that have their plain value. It stays valid when seeds come to mean other plans. */
import { readFileSync, writeFileSync } from 'node:fs'
import { operations } from '../operations/operations.ts'
import type { Plan } from '../plan.ts'
import { plainSettings } from '../settings.ts'
import { unusualSettings } from './shrink.ts'

export function savePlan(file: string, { seed, settings, steps }: Plan): void {
  const unusual = Object.fromEntries(unusualSettings(settings).map((name) => [name, settings[name]]))
  const lines = steps.map((step) => `    ${JSON.stringify(step)}`).join(',\n')
  writeFileSync(
    file,
    `{\n  "seed": ${seed},\n  "settings": ${JSON.stringify(unusual)},\n  "steps": [\n${lines}\n  ]\n}\n`,
  )
}

export function loadPlan(file: string): Plan {
  const { seed, settings, steps } = JSON.parse(readFileSync(file, 'utf8')) as Plan
  const unknown = steps.find(({ type }) => !Object.hasOwn(operations, type))
  if (unknown) throw new Error(`there is no operation "${unknown.type}"`)
  const misspelt = Object.keys(settings).find((name) => !Object.hasOwn(plainSettings, name))
  if (misspelt) throw new Error(`there is no setting "${misspelt}"`)
  return { seed, settings: { ...plainSettings, ...settings }, steps }
}
