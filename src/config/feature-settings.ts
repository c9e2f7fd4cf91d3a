/** How a feature declares its settings and reads their values. */
import { invariant } from '../base/invariant.ts'
import type { Choices } from './choices.ts'
import type { AgentConfig } from './config.ts'
import type { Variables } from './image-variables.ts'
import type { DebugFields, Resolved, Section } from './setting.ts'
import type { GrpcTls } from './tls.ts'

export interface FeatureSettings<S extends Section = Section> {
  /** The field of the configuration that holds the values. */
  readonly name: string
  /** The heading in the manual. A setting inside a core block, such as `dns_config`, is listed with that block. */
  readonly title: string
  readonly fields: S
  /** Runs before any value is resolved. Adds the settings that this feature's stand for, and the problems. */
  readonly imply?: (choices: Choices, variables: Variables) => void
  /** The types of `watches` that the feature reads and runs. The core skips them. */
  readonly watchTypes?: readonly string[]
  /** What `validate` reports about a valid configuration, such as additional ports that it opens. */
  readonly notes?: (config: AgentConfig) => readonly string[]
  /** The agent loads the certificate of the gRPC port together with its others. */
  readonly grpcTls?: (config: AgentConfig) => GrpcTls | undefined
  /** Fields of `DebugConfig` that need more than the value of one field. */
  readonly debug?: (config: AgentConfig) => DebugFields
}

export const featureSettings = <S extends Section>(declared: FeatureSettings<S>): FeatureSettings<S> =>
  declared

/** The values of a feature's settings. */
export function settingsOf<S extends Section>(
  config: AgentConfig,
  { name }: FeatureSettings<S>,
): Resolved<S> {
  const values = Reflect.get(config, name) as unknown
  invariant(values !== undefined, `the configuration was loaded without the settings of ${name}`)
  return values as Resolved<S>
}
