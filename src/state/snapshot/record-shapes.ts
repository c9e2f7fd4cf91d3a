/** The fields that a snapshot record must have to be usable. Optional fields are not checked. */
import { autopilot } from '../../records/autopilot.ts'
import { check } from '../../records/check.ts'
import { coordinate } from '../../records/coordinate.ts'
import { node } from '../../records/node.ts'
import { service } from '../../records/service.ts'
import { session } from '../../records/session.ts'
import { byKind } from './snapshot-format.ts'

type Test = (value: unknown) => boolean
type Shape = Readonly<Record<string | number, Test>>

const isText: Test = (value) => typeof value === 'string'
const isFlag: Test = (value) => typeof value === 'boolean'
const isObject: Test = (value) => typeof value === 'object' && value !== null
const isIndex: Test = (value) => Number.isSafeInteger(value) && (value as number) >= 0
const isValue: Test = (value) => value === undefined || Buffer.isBuffer(value)
const isFlags: Test = (value) => typeof value === 'bigint' || isIndex(value)

const isAuthor: Test = (value) => value === undefined || isText(value)
const isFinite: Test = (value) => Number.isFinite(value)

/** The content before a change, or where to find it. */
const isReplaced: Test = (value) => {
  if (!Array.isArray(value)) return value === undefined || (isIndex(value) && value !== 0)
  return isValue(value[0]) && isFlags(value[1]) && isIndex(value[2])
}

function shaped(shape: Shape): Test {
  const fields = Object.entries(shape)
  return (body) =>
    isObject(body) && fields.every(([field, test]) => test((body as Record<string, unknown>)[field]))
}

const indexRow = shaped({ 0: isText, 1: isIndex })

const isOptionalIndex: Test = (value) => value === undefined || isIndex(value)

const tests = byKind<Test>({
  head: shaped({
    format: isIndex,
    applied: isIndex,
    hash: isText,
    metadata: isObject,
    reapedKeys: isIndex,
    reapedScopes: isIndex,
  }),
  key: shaped({
    0: isText,
    1: isValue,
    2: isFlags,
    3: isIndex,
    5: isIndex,
    6: isIndex,
    8: isOptionalIndex,
    9: isOptionalIndex,
  }),
  endedKey: indexRow,
  endedPrefix: indexRow,
  scope: indexRow,
  endedScope: indexRow,
  lockDelay: shaped({ key: isText, delayMs: isFinite, since: isIndex }),
  indexOffset: shaped({ offset: isIndex }),
  versionLimits: shaped({ perKey: isIndex, bytes: isIndex, room: isIndex }),
  keyVersion: shaped({
    0: isText,
    1: isValue,
    2: isFlags,
    3: isIndex,
    4: isIndex,
    5: isFlag,
    6: isReplaced,
    7: isAuthor,
  }),
  end: shaped({ records: isIndex }),
  node: node.accepts,
  service: service.accepts,
  check: check.accepts,
  coordinate: coordinate.accepts,
  autopilot: autopilot.accepts,
  session: session.accepts,
})

/** Returns undefined unless the kind is one of the core. */
export function isWellFormed(kind: number, body: unknown): boolean | undefined {
  return tests.get(kind)?.(body)
}
