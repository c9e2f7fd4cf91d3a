import { Site } from '../registry/site.ts'
import type { Topic } from '../run/topic.ts'
import { planOf, possible, type Plan } from './plan.ts'
import { run } from './run.ts'

export const namespaces: Topic<Plan, Site> = {
  isAlwaysSimulated: true,
  planOf,
  possible,
  // The sync for Kubernetes would write to `default`, where nothing may change.
  site: (options) => new Site(options, { hasPods: false }),
  run,
}
