/** What a feature declares. The core receives these declarations as arguments and never imports a feature. */
import type { Endpoint } from '../api/routing/route.ts'
import type { FeatureSettings } from '../config/feature-settings.ts'
import type { Methods } from '../consul-rpc/methods/method.ts'
import type { DeclaredName } from '../dns/declared-name.ts'

/** Every agent and the command line load this part, so it imports only small tables. Code is behind `import()`. */
export interface Feature {
  readonly name: string
  /** The feature reads their values with `settingsOf`. */
  readonly settings?: FeatureSettings
  /** Every agent knows them, also while the feature is disabled. They import no handler: see `FeatureRoute`. */
  readonly routes?: readonly Endpoint[]
  /** The kinds of names that DNS answers besides services and nodes. */
  readonly dnsNames?: readonly DeclaredName[]
  /** Loads the part that only servers need: the exports of the feature's `server.ts`. */
  readonly server?: () => Promise<ServerFeature>
}

export interface ServerFeature {
  /** The methods that Consul's agents call. */
  readonly consulMethods?: Methods
}

/** Loads the server parts, in the order of `features`. */
export function loadServerFeatures(features: readonly Feature[]): Promise<readonly ServerFeature[]> {
  return Promise.all(features.flatMap(({ server }) => (server ? [server()] : [])))
}
