/** The only list of features. They start in this order and stop in reverse order. */
import { namespaces } from './namespaces/feature.ts'
import { coreMetrics, type AllMetrics } from '../domain/metrics.ts'
import { schemaOf } from '../config/settings.ts'
import { acl } from './acl/feature.ts'
import { adoptions } from './adoptions/feature.ts'
import { cache } from './cache/feature.ts'
import { catalogMetrics } from './catalog-metrics/feature.ts'
import { clusterServices } from './cluster-services/feature.ts'
import { consumers } from './consumers/feature.ts'
import { docker } from './docker/feature.ts'
import { enrolment } from './enrolment/feature.ts'
import type { Feature } from './feature.ts'
import { history } from './history/feature.ts'
import { kubernetes } from './kubernetes/feature.ts'
import { mesh } from './mesh/feature.ts'
import { notifications } from './notifications/feature.ts'
import { overrides } from './overrides/feature.ts'
import { peering } from './peering/feature.ts'
import { protection } from './protection/feature.ts'
import { queries } from './queries/feature.ts'
import { webUi } from './web-ui/feature.ts'

export const features: readonly Feature[] = [
  acl,
  namespaces,
  queries,
  protection,
  cache,
  overrides,
  history,
  catalogMetrics,
  clusterServices,
  notifications,
  webUi,
  consumers,
  docker,
  kubernetes,
  peering,
  adoptions,
  enrolment,
  ...mesh,
]

/** The settings of the core and of all features. */
export const schema = schemaOf(features.flatMap(({ settings }) => settings ?? []))

/** The metrics of the core and of all features. */
export const metricTable = Object.fromEntries(
  [coreMetrics, ...features.map(({ metrics }) => metrics ?? {})].flatMap((table) => Object.entries(table)),
) as AllMetrics
