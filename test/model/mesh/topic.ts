import type { RealMachines } from '../run/real-machines.ts'
import type { SiteOptions, Topic } from '../run/topic.ts'
import { planOf, possible, type MeshPlan } from './plan.ts'
import { run } from './run.ts'
import { MeshSite } from './site.ts'

export const mesh: Topic<MeshPlan, MeshSite> = {
  needs: 'Envoy and TLS',
  planOf,
  possible,
  site: (options: SiteOptions<RealMachines>) => new MeshSite(options),
  run: (site, plan, _prefix, timeoutMs) => run(site, plan, timeoutMs),
}
