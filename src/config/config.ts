import type { AclConfig } from './acl.ts'
import type { Resolved } from './setting.ts'
import type { coreSettings, Schema } from './settings.ts'

/** A configuration carries its schema for reloads and `DebugConfig`. */
export const schemaKey = Symbol('schema')

/** The frozen result of defaults, files and flags. Features read their part with `settingsOf`. */
export interface AgentConfig extends Resolved<typeof coreSettings> {
  readonly acl: AclConfig
  readonly [schemaKey]: Schema
}
