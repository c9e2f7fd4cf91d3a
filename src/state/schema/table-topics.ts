/** The topics of a declared table. Undefined means that the topic of the whole table applies. */
import type { Topic } from '../reader.ts'
import type { Table } from './table.ts'

export function tableTopic({ name, released }: Table): Topic {
  return released?.topic ?? `table:${name}`
}

export function recordTopic({ name, released }: Table, key: string): Topic | undefined {
  return released ? released.topicOf?.(key) : `table:${name}/${key}`
}

export function groupTopic({ name, released }: Table, group: string, value: string): Topic | undefined {
  return released ? undefined : `table:${name}?${group}=${value}`
}
