import { alarms } from './alarms/topic.ts'
import { betweenDatacenters } from './datacenters/topic.ts'
import { mesh } from './mesh/topic.ts'
import { registry } from './registry/topic.ts'
import type { Topic } from './run/topic.ts'
import { tokens } from './tokens/topic.ts'

export const topics = { registry, mesh, alarms, datacenters: betweenDatacenters, tokens } satisfies Record<
  string,
  Topic
>
export type TopicName = keyof typeof topics

export function topicNamed(name: string): Topic {
  if (Object.hasOwn(topics, name)) return topics[name as TopicName]
  throw new Error(`--topic=${name} is not valid; give one of ${Object.keys(topics).join(', ')}`)
}
