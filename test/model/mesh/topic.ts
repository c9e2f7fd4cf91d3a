import type { Topic } from '../run/topic.ts'
import { planOf, possible, type MeshPlan } from './plan.ts'
import { run } from './run.ts'
import { MeshSite } from './site.ts'

export const mesh: Topic<MeshPlan, MeshSite> = {
  planOf,
  possible,
  site: (options) => new MeshSite(options),
  run: (site, plan, _prefix, patienceMs) => run(site, plan, patienceMs),
}
