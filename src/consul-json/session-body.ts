/**
 * The body of a request for a new session. Unknown fields are ignored, as in Consul, because clients send their own.
 */
import { parseDurationMs } from '../base/duration.ts'
import { failure } from '../base/failure.ts'
import type { SessionData } from '../state/records.ts'
import { decodeBody, list, object, optional, text, type Reader, onlyDefault } from '../records/decode.ts'

/** Consul's agents pass on any name here, and the session would depend on a namesake of its check in `default`. */
const checkNamespace: Reader<string> = (value, at) => onlyDefault(value, at) ?? text(value, at)

export interface SessionBody extends Omit<SessionData, 'id' | 'node' | 'behavior'> {
  /** If undefined, the node of the agent that receives the request. */
  readonly node: string | undefined
  readonly behavior: string
}

const defaultLockDelayMs = 15_000
/** Go's limit: 64 bits of nanoseconds. */
const durationMsMax = 9.2e12
const serfHealth = ['serfHealth']
const texts = list(text)

/** Consul treats null differently from an absent list. */
const givenTexts: Reader<readonly string[] | undefined | null> = (value, at) =>
  value === undefined || value === null ? value : texts(value, at)

/** Numbers below 1000 are seconds, whatever their unit, because many clients send 5 and mean 5 seconds. */
const lockDelay: Reader<number> = (value) => {
  if (value === undefined || value === null) return defaultLockDelayMs
  const isNumber = typeof value === 'number' || typeof value === 'bigint'
  const written = typeof value === 'string' || isNumber ? String(value) : JSON.stringify(value)
  const ms = isNumber ? Number(value) / 1e6 : parseDurationMs(written)
  if (ms === undefined || Math.abs(ms) > durationMsMax) {
    throw failure('api.bad-request', { reason: `Request decode failed: ${durationFault(written)}` })
  }
  const nanoseconds = Math.trunc(ms * 1e6)
  return nanoseconds < 1_000 ? nanoseconds * 1_000 : nanoseconds / 1e6
}

/** Describes an invalid duration with Go's message, which clients expect. */
export function durationFault(text: string): string {
  const [, unit] = /^[+-]?[\d.]*\d[\d.]*([^\d.]*)/.exec(text) ?? []
  if (unit === undefined) return `time: invalid duration "${text}"`
  return unit === ''
    ? `time: missing unit in duration "${text}"`
    : `time: unknown unit "${unit}" in duration "${text}"`
}

const readBody = optional(
  object(
    {
      Name: text,
      Namespace: onlyDefault,
      Node: optional(text),
      LockDelay: lockDelay,
      Behavior: text,
      TTL: text,
      Checks: givenTexts,
      NodeChecks: givenTexts,
      ServiceChecks: optional(list(object({ ID: text, Namespace: checkNamespace }, { unknown: 'ignored' }))),
    },
    { unknown: 'ignored' },
  ),
)

const nothing = Buffer.from('null')

export function readSession(bytes: Buffer): SessionBody {
  const body = decodeBody(bytes.length === 0 ? nothing : bytes, readBody)
  return {
    name: body?.Name ?? '',
    node: body?.Node,
    lockDelayMs: body?.LockDelay ?? defaultLockDelayMs,
    behavior: body?.Behavior ?? '',
    ttl: body?.TTL ?? '',
    serviceChecks: body?.ServiceChecks?.map(({ ID, Namespace }) => ({ id: ID, namespace: Namespace })),
    ...checksOf(body?.Checks, body?.NodeChecks),
  }
}

type Given = readonly string[] | undefined | null

/**
 * `Checks` is the older name of `NodeChecks`. Both default to `serfHealth`. As in Consul, if one of them is empty, so
 * is the other.
 */
function checksOf(checks: Given, nodeChecks: Given): Pick<SessionData, 'checks' | 'nodeChecks'> {
  const [old = serfHealth, current = serfHealth] = [checks, nodeChecks]
  if (!old?.length) return { checks: [], nodeChecks: [] }
  const isOrdinary = old.length === 1 && old[0] === 'serfHealth'
  return { checks: isOrdinary || !current?.length ? [] : old, nodeChecks: current ?? undefined }
}
