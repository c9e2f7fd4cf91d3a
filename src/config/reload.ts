/** Determines which settings take effect when a running agent reloads its configuration. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { schemaKey, type AgentConfig } from './config.ts'
import type { Choices } from './choices.ts'
import { Resolver, type FieldValue } from './resolver.ts'
import { isField, type Section } from './setting.ts'

/**
 * Resolves the fields that reload once more, with the running values of all others. Some are derived from a
 * setting that needs a restart. After `default_namespace` was edited from dev to prod, a reload would otherwise
 * publish the host's services in prod, while its programs still use dev's keys. Adds problems to `first`.
 */
export function resolveForRunning(running: AgentConfig, first: Resolver): AgentConfig {
  const { choices, problems, warnings } = first
  const { fields } = running[schemaKey]
  const config = {
    ...running,
    ...new Resolver(choices, first, restartOnlyValues(fields, running)).get(fields),
  }
  // Both passes find the same warnings.
  for (const warning of new Set(warnings.splice(0))) warnings.push(warning)
  if (problems.length > 0)
    problems.push(
      'these files are valid only with changed settings that need a restart; restart the agent instead',
    )
  return config
}

function restartOnlyValues(section: Section, values: object): FieldValue[] {
  return Object.entries(section).flatMap(([name, part]): FieldValue[] => {
    const value = Reflect.get(values, name) as object
    if (!isField(part)) return restartOnlyValues(part, value)
    return part.reloads ? [] : [[part, value]]
  })
}

/** The current configuration with those fields of `next` that reload. */
export function reloaded(current: AgentConfig, next: AgentConfig): AgentConfig {
  return merge(current[schemaKey].fields, current, next)
}

function merge<T extends object>(section: Section, current: T, next: T): T {
  const fields = Object.entries(section).map(([name, part]) => {
    const old = Reflect.get(current, name) as object
    const fresh = Reflect.get(next, name) as object
    if (isField(part)) return [name, part.reloads ? fresh : old] as const
    return [name, merge(part, old, fresh)] as const
  })
  return { ...current, ...Object.fromEntries(fields) }
}

/** The keys of settings that differ from those at the start, and need a restart. */
export function awaitingRestart(atStart: Choices['given'], now: Choices['given']): string[] {
  return [...new Set([...atStart.keys(), ...now.keys()])]
    .filter((setting) => !setting.reloads && !isDeepStrictEqual(atStart.get(setting), now.get(setting)))
    .map(({ key }) => key)
    .toSorted()
}
