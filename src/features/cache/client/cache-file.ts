/**
 * Encodes the cache's catalog and health data as text: a line per entry, then a checksum of all lines. It contains no KV entries, and
 * only hashes of tokens.
 */
import { createHash } from 'node:crypto'
import { forEachInSteps } from '../../../base/steps.ts'
import { unknownAgeMs } from '../../../ports/scope.ts'
import { confirmMs, isKeyKind, type Change, type Head, type Subject } from '../protocol.ts'
import type { Cache, EntryRef } from './cache.ts'
import { Entry, type Contact, type Content, type Origin } from './entry.ts'

const format = 1
/** Time synchronization may step a correct clock by this much. */
const clockStepMs = 1_000

export interface FileParts {
  /** What the file is valid for, besides its format: the datacenter, and whether access control is enabled. */
  readonly scope: string
  /** The same moment on the agent's clock and on the wall clock. */
  readonly nowMs: number
  readonly wallNowMs: number
}

/** Times are by the wall clock. */
interface Line extends Pick<Change, 'version' | 'index' | 'applied' | 'marks'> {
  readonly subject: Subject
  readonly tokenHash: string
  readonly head: Head
  readonly heardAtMs: number
  readonly currentAtMs: number
  readonly usedAtMs: number
  readonly isRepeated: boolean
  readonly rows: readonly unknown[]
}

function isSaved({ view, entry }: EntryRef): boolean {
  const { kind, hasExisted, isRepeated, isPinned, content } = entry
  const isWanted = !isKeyKind(kind) && kind !== 'rights' && (hasExisted || isRepeated || isPinned)
  return isWanted && view.isLoaded(entry) && !content?.marks.refused
}

/** Returns undefined if there is nothing to save. */
export async function encodeCache(
  cache: Cache,
  { scope, nowMs, wallNowMs }: FileParts,
): Promise<string | undefined> {
  const wall = (atMs: number): number => Math.round(atMs - nowMs + wallNowMs)
  const lineOf = ({ view, entry }: EntryRef): Line => {
    const { version, index, marks, rows } = entry.content as Content
    const { heardAtMs, currentAtMs } = entry.contact as Contact
    const { applied, epoch } = entry.origin as Origin
    const { subject, isRepeated, usedAtMs } = entry
    const times = { heardAtMs: wall(heardAtMs), currentAtMs: wall(currentAtMs), usedAtMs: wall(usedAtMs) }
    const head = { ...view.head, epoch }
    return { subject, tokenHash: view.hash, head, ...times, isRepeated, version, index, applied, marks, rows }
  }
  const lines = [...cache.held()].filter(isSaved).map(lineOf)
  if (lines.length === 0) return undefined
  const texts: string[] = []
  const checksum = createHash('sha256')
  await forEachInSteps([{ format, scope }, ...lines], (line) => {
    const text = `${JSON.stringify(line)}\n`
    checksum.update(text)
    texts.push(text)
  })
  return texts.join('') + checksum.digest('hex')
}

/** Throws if the text is damaged or not meant for this agent, and then adds nothing. */
export function restoreCache(cache: Cache, text: string, { scope, nowMs, wallNowMs }: FileParts): void {
  const end = text.lastIndexOf('\n') + 1
  if (createHash('sha256').update(text.slice(0, end)).digest('hex') !== text.slice(end)) {
    throw new Error('its checksum is wrong')
  }
  const [first, ...texts] = text.slice(0, end - 1).split('\n')
  if (first !== JSON.stringify({ format, scope }))
    throw new Error('another release or configuration wrote it')
  const lines = texts.map((each) => JSON.parse(each) as Line)
  // A time in the future means that the clock was set back, by an unknown amount.
  const isAgeKnown = lines.every(({ heardAtMs }) => heardAtMs <= wallNowMs + clockStepMs)
  const own = (atMs: number): number => nowMs - Math.max(0, wallNowMs - atMs)
  const confirmed = (atMs: number): number => (isAgeKnown ? own(atMs) : nowMs - unknownAgeMs)
  // An unreliable clock cannot determine whether a token has expired.
  for (const line of lines.filter(({ head }) => isAgeKnown || head.expiresAtMs === undefined)) {
    const entry = new Entry(line.subject, own(line.usedAtMs))
    entry.apply({ ...line, edits: line.rows.map((row) => ({ row })) }, line.head)
    entry.isRepeated = line.isRepeated
    entry.loadedAtMs = entry.createdAtMs
    const times = { heardAtMs: confirmed(line.heardAtMs), currentAtMs: confirmed(line.currentAtMs) }
    entry.contact = { ...times, knownLeader: false, position: -1, intervalMs: confirmMs }
    // Time during which the agent was not running does not count as disuse.
    if (!line.isRepeated) entry.usedAtMs = nowMs
    cache.restore(line.tokenHash, line.head, entry)
  }
}
