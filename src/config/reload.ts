/** Determines which settings take effect when a running agent reloads its configuration. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { schemaKey, type AgentConfig } from './config.ts'
import type { Loaded } from './load.ts'
import { isField, type Section } from './setting.ts'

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
export function awaitingRestart(atStart: Loaded['given'], now: Loaded['given']): string[] {
  return [...new Set([...atStart.keys(), ...now.keys()])]
    .filter((setting) => !setting.reloads && !isDeepStrictEqual(atStart.get(setting), now.get(setting)))
    .map(({ key }) => key)
    .toSorted()
}
