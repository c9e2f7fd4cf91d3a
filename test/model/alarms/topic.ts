import type { Topic } from '../run/topic.ts'
import { planOf, possible, type AlarmsPlan } from './plan.ts'
import { run } from './run.ts'
import { AlarmsSite } from './site.ts'

export const alarms: Topic<AlarmsPlan, AlarmsSite> = {
  planOf,
  outsideDefault: (plan) => plan,
  possible,
  site: (options) => new AlarmsSite(options),
  run,
}
