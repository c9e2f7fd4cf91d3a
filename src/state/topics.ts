/** The parts of the state that change independently. Each query reads exactly one of them. */
import type { Topic } from './reader.ts'
import type { CheckStatus } from './records.ts'

export const nodesTopic: Topic = 'nodes'
export const nodesWithServicesTopic: Topic = 'nodes-with-services'
export const servicesTopic: Topic = 'services'
export const serviceNamesTopic: Topic = 'service-names'
export const coordinatesTopic: Topic = 'coordinates'

export const kvTopic = (key: string): Topic => `${kvMark}${key}`
export const kvPrefixTopic = (prefix: string): Topic => `${kvPrefixMark}${prefix}`
export const nodeTopic = (node: string): Topic => `node:${foldCase(node)}`
export const nodeChecksTopic = (node: string): Topic => `node-checks:${foldCase(node)}`
export const instancesTopic = (service: string): Topic => `instances:${foldCase(service)}`
export const connectTopic = (service: string): Topic => `connect:${foldCase(service)}`
export const serviceChecksTopic = (service: string): Topic => `service-checks:${foldCase(service)}`
export const checksTopic = (status: CheckStatus | 'any'): Topic => `checks:${status}`
/** Metadata has no index. It changes only once, because the first value is permanent. */
export const metadataTopic: Topic = 'metadata'
/** Changes when the format level of the cluster rises. */
export const formatLevelTopic: Topic = 'format-level'
/** Changes when tombstones are reaped, which may raise the index of any answer about keys or absent names. No query has it. */
export const reapedTopic: Topic = 'reaped'
/** Changes with the list of namespaces, and so with `historyShare` and `versionBytesMax`. */
export const namespacesTopic: Topic = 'table:namespace'
export const autopilotTopic: Topic = 'autopilot'
export const sessionsTopic: Topic = 'sessions'
export const sessionTopic = (id: string): Topic => `session:${id}`
export const nodeSessionsTopic = (node: string): Topic => `node-sessions:${foldCase(node)}`
export const lockDelaysTopic: Topic = 'lock-delays'

/** The topics that always exist, in the order of snapshots. `declared` are those of declared tables. */
export function permanentTopics(declared: readonly Topic[]): readonly Topic[] {
  return [
    nodesTopic,
    nodesWithServicesTopic,
    servicesTopic,
    coordinatesTopic,
    sessionsTopic,
    lockDelaysTopic,
    ...declared,
    ...(['any', 'passing', 'warning', 'critical'] as const).map(checksTopic),
  ]
}

export const nodesWithChecksTopics: readonly Topic[] = [nodesWithServicesTopic, checksTopic('any')]

/** Changes with every key. */
export const keysTopic: Topic = 'keys'

const kvMark = 'kv:'
const kvPrefixMark = 'kv-prefix:'

/** Whether a topic concerns a single key. */
export const isKeyTopic = (topic: Topic): boolean => topic.startsWith(kvMark)

/** Returns the prefix that a key list topic is about. Undefined for other topics. */
export function watchedPrefix(topic: Topic): string | undefined {
  return topic.startsWith(kvPrefixMark) ? topic.slice(kvPrefixMark.length) : undefined
}

/** Whether a topic concerns a key with this prefix, or a list that may contain one. */
export function showsKeysUnder(topic: Topic, prefix: string): boolean {
  const listed = watchedPrefix(topic)
  if (listed === undefined) return topic.startsWith(kvTopic(prefix))
  return listed.startsWith(prefix) || prefix.startsWith(listed)
}

/** Names of nodes and services are displayed as registered, but compared without case. */
export function foldCase(name: string): string {
  return name.toLowerCase()
}

/** A name has become shared or local. It only wakes watchers, and has no index. */
export const sharingTopic: Topic = 'shared-names'
