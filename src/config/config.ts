import type { Secret } from '../base/secret.ts'
import type { TokenPurpose } from '../ports/agent-tokens.ts'
import type { HostReading } from './host-readings.ts'
import type { apiSettings } from './http.ts'
import type { Resolved } from './setting.ts'
import type { coreSettings, Schema } from './settings.ts'

/** A configuration carries its schema for reloads and `DebugConfig`. */
export const schemaKey = Symbol('schema')

export const hostReadingsKey = Symbol('host readings')

/** The frozen result of defaults, files and flags. Features read their part with `settingsOf`. */
export interface AgentConfig extends Resolved<typeof coreSettings> {
  readonly acl: AccessConfig
  readonly [schemaKey]: Schema
  readonly [hostReadingsKey]: readonly HostReading[]
}

/** Whether the advertised address is only a local one, which was chosen for lack of any other. */
export const advertisesStandIn = (config: AgentConfig): boolean =>
  config[hostReadingsKey].some(({ kind }) => kind === 'stand-in')

/** Whether the node name is one that a host has until it gets its own. */
export const hasPlaceholderName = (config: AgentConfig): boolean =>
  config[hostReadingsKey].some(({ kind }) => kind === 'name') && placeholderNames.includes(config.nodeName)

const placeholderNames = ['localhost', 'localhost.localdomain', '(none)']

/** Whether the agent may have to wait for its host. */
export const isHostUnready = (config: AgentConfig): boolean =>
  advertisesStandIn(config) || hasPlaceholderName(config)

/** The ACL settings that the core reads. The access control feature declares them. */
interface AccessConfig {
  readonly enabled: boolean
  readonly trial: boolean
  readonly defaultPolicy: 'allow' | 'deny'
  readonly initialManagement: Secret | undefined
  readonly tokens: Readonly<Partial<Record<TokenPurpose, Secret>>>
}

/** The sections that the handlers of the replicated registry read. */
export type ApiConfig = Pick<AgentConfig, keyof typeof apiSettings | 'limits' | 'coordinates' | 'isSecured'>
