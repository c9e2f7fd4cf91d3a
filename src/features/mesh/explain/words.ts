/** Formats the lists, durations and commands in an explanation. */
import { listSome } from '../../../base/list-some.ts'
import type { Instance } from './facts.ts'

/** Several instances often have the same thing to report. */
export const some = (items: readonly string[]): string => listSome([...new Set(items)])

export const instanceLabel = ({ id, node }: Instance): string => `${id} on ${node}`

/** Formats a duration in the largest unit of which there are at least four. */
export function roughly(ms: number): string {
  const units = [
    ['years', 365 * 86_400_000],
    ['days', 86_400_000],
    ['hours', 3_600_000],
    ['minutes', 60_000],
  ] as const
  const [unit, size] = units.find(([, each]) => ms >= 4 * each) ?? ['s', 1_000]
  return `${Math.floor(ms / size)} ${unit}`
}

export function oneLine(text: string): string {
  const line = text.trim().replaceAll(/\s+/g, ' ')
  return line.length > 300 ? `${line.slice(0, 300)}…` : line
}

/** Quotes a name for a command that the user may paste into a shell. */
export const shellWord = (name: string): string =>
  /^[\w.:/@][\w.:/@-]*$/.test(name) ? name : `'${name.replaceAll("'", String.raw`'\''`)}'`

export const hidden = 'use a token with service:read on the service and its proxies, and node:read'
