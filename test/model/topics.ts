import { testNamespace } from '../support/test-namespace.ts'
import { alarms } from './alarms/topic.ts'
import { betweenDatacenters } from './datacenters/topic.ts'
import { mesh } from './mesh/topic.ts'
import { namespaces } from './namespaces/topic.ts'
import { peering } from './peering/topic.ts'
import { registry } from './registry/topic.ts'
import type { Plan, Topic } from './run/topic.ts'
import { tokens } from './tokens/topic.ts'

export const topics = {
  registry,
  mesh,
  alarms,
  datacenters: betweenDatacenters,
  tokens,
  namespaces,
  peering,
} satisfies Record<string, Topic>
export type TopicName = keyof typeof topics

/** The plan of a seed, for agents with that `default_namespace`. */
export function planIn(topic: Topic, seed: number, hasAccessControl: boolean, home = testNamespace): Plan {
  const plan = topic.planOf(seed, hasAccessControl)
  if (!home) return plan
  if (topic.outsideDefault) return { ...topic.outsideDefault(plan), home }
  throw new Error(`TEST_NAMESPACE=${home} works only with the topics registry and alarms; unset it`)
}

export function topicNamed(name: string): Topic {
  if (Object.hasOwn(topics, name)) return topics[name as TopicName]
  throw new Error(`--topic=${name} is not valid; give one of ${Object.keys(topics).join(', ')}`)
}
