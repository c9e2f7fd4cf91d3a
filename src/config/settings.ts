/** All settings of an agent: the sections of the core, and those that features declare. */
import { inspect } from 'node:util'
import { invariant } from '../base/invariant.ts'
import { audit } from './audit.ts'
import { checkSettings } from './checks.ts'
import { definitions, sidecarPorts } from './definitions.ts'
import { dnsSettings } from './dns.ts'
import type { FeatureSettings } from './feature-settings.ts'
import { coordinates, gossipSettings } from './gossip.ts'
import { apiSettings, httpSettings } from './http.ts'
import { joinSettings, leaveSettings } from './joining.ts'
import { limitSettings } from './limits.ts'
import { listenerSettings } from './listeners.ts'
import { logSettings } from './log.ts'
import { nodeSettings, processSettings } from './node.ts'
import { raftSettings } from './raft.ts'
import { rule, settingsIn, type Section, type Setting } from './setting.ts'
import { telemetrySettings } from './telemetry.ts'
import { tlsSettings } from './tls-settings.ts'
import { wan } from './wan.ts'

/** This has the shape of `AgentConfig`. `-help` and the manual list settings in this order. */
export const coreSettings = {
  ...nodeSettings,
  ...listenerSettings,
  ...joinSettings,
  wan,
  ...leaveSettings,
  isSecured: rule({}, (_, { choices }) => choices.isSecured),
  gossip: gossipSettings,
  coordinates,
  dns: dnsSettings,
  definitions,
  sidecarPorts,
  checks: checkSettings,
  ...processSettings,
  http: httpSettings,
  ...apiSettings,
  tls: tlsSettings,
  ...logSettings,
  audit,
  ...raftSettings,
  telemetry: telemetrySettings,
  limits: limitSettings,
}

export interface Schema {
  readonly features: readonly FeatureSettings[]
  /** The fields of the core, and a section for each feature. */
  readonly fields: Section
  /** By key. */
  readonly settings: ReadonlyMap<string, Setting>
  /** Maps deprecated keys to their replacements. */
  readonly olderNames: ReadonlyMap<string, string>
  /** The blocks that contain settings, such as `acl` and `acl.tokens`. */
  readonly blocks: ReadonlySet<string>
  /** Keeps the entries out of a printed configuration. */
  readonly [inspect.custom]: () => string
}

export function schemaOf(features: readonly FeatureSettings[]): Schema {
  const fields = { ...coreSettings, ...Object.fromEntries(features.map((each) => [each.name, each.fields])) }
  const all = settingsIn(fields)
  requireUnique('field', [...Object.keys(coreSettings), ...features.map(({ name }) => name)])
  requireUnique(
    'setting',
    all.flatMap(({ key, entry }) => [key, ...(entry.olderNames ?? [])]),
  )
  requireUnique(
    'flag',
    all.flatMap(({ entry }) => entry.flag ?? []),
  )
  return {
    features,
    fields,
    settings: new Map(all.map((each) => [each.key, each])),
    olderNames: new Map(all.flatMap(({ key, entry }) => (entry.olderNames ?? []).map((name) => [name, key]))),
    blocks: new Set(all.flatMap(({ key }) => blocksAround(key))),
    [inspect.custom]: () => '[Schema]',
  }
}

/** For `a.b.c`, returns `a` and `a.b`. */
export const blocksAround = (key: string): string[] =>
  [...key.matchAll(/\./g)].map(({ index }) => key.slice(0, index))

function requireUnique(what: string, names: readonly string[]): void {
  const seen = new Set<string>()
  for (const name of names) {
    invariant(!seen.has(name), `the ${what} ${name} is declared twice`)
    seen.add(name)
  }
}
