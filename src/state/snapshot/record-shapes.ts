/** The fields that a snapshot record must have to be usable. Optional fields are not checked. */
import { autopilot } from '../../records/autopilot.ts'
import { check } from '../../records/check.ts'
import { coordinate } from '../../records/coordinate.ts'
import { node } from '../../records/node.ts'
import { service } from '../../records/service.ts'
import { session } from '../../records/session.ts'
import { kinds } from './snapshot-format.ts'

type Test = (value: unknown) => boolean
type Shape = Readonly<Record<string | number, Test>>

const isText: Test = (value) => typeof value === 'string'
const isFlag: Test = (value) => typeof value === 'boolean'
const isObject: Test = (value) => typeof value === 'object' && value !== null
const isIndex: Test = (value) => Number.isSafeInteger(value) && (value as number) >= 0
const isTexts: Test = (value) => Array.isArray(value) && value.every(isText)
const isValue: Test = (value) => value === undefined || Buffer.isBuffer(value)
const isFlags: Test = (value) => typeof value === 'bigint' || isIndex(value)

const isFinite: Test = (value) => Number.isFinite(value)
const isSearch: Test = (value) => {
  const { service, near, failover } = (value ?? {}) as Readonly<Record<string, unknown>>
  return isText(service) && isText(near) && isObject(failover)
}

/** The content before a change, or where to find it. */
const isReplaced: Test = (value) => {
  if (!Array.isArray(value)) return value === undefined || (isIndex(value) && value !== 0)
  return isValue(value[0]) && isFlags(value[1]) && isIndex(value[2])
}

const stamped = { createIndex: isIndex, modifyIndex: isIndex }
const isTextsOf =
  (...fields: readonly string[]): Test =>
  (value) =>
    Array.isArray(value) && value.every((each) => fields.every((field) => isText(each?.[field])))
const grants = {
  policies: isTexts,
  serviceIdentities: isTextsOf('serviceName'),
  nodeIdentities: isTextsOf('nodeName', 'datacenter'),
  templatedPolicies: isTextsOf('templateName', 'name'),
}
const indexRow: Shape = { 0: isText, 1: isIndex }

const shapesByKind: readonly (readonly [kind: number, shape: Shape])[] = [
  [
    kinds.head,
    {
      format: isIndex,
      applied: isIndex,
      hash: isText,
      metadata: isObject,
      reapedKeys: isIndex,
      reapedScopes: isIndex,
    },
  ],
  [kinds.key, { 0: isText, 1: isValue, 2: isFlags, 3: isIndex, 5: isIndex, 6: isIndex }],
  [kinds.endedKey, indexRow],
  [kinds.endedPrefix, indexRow],
  [kinds.scope, indexRow],
  [kinds.endedScope, indexRow],
  [kinds.lockDelay, { key: isText, delayMs: isFinite, since: isIndex }],
  [
    kinds.preparedQuery,
    {
      id: isText,
      name: isText,
      session: isText,
      token: isText,
      template: isObject,
      search: isSearch,
      ttl: isText,
      ...stamped,
    },
  ],
  [
    kinds.accessPolicy,
    { id: isText, name: isText, description: isText, rules: isText, datacenters: isTexts, ...stamped },
  ],
  [kinds.accessRole, { id: isText, name: isText, description: isText, ...grants, ...stamped }],
  [
    kinds.accessToken,
    {
      accessorId: isText,
      secretId: isText,
      secretHash: isText,
      description: isText,
      roles: isTexts,
      isLocal: isFlag,
      authMethod: isText,
      createdAtMs: isFinite,
      ...grants,
      ...stamped,
    },
  ],
  [kinds.authMethod, { name: isText, type: isText, maxTokenTtlMs: isFinite, config: isObject, ...stamped }],
  [
    kinds.bindingRule,
    { id: isText, authMethod: isText, selector: isText, bindType: isText, bindName: isText, ...stamped },
  ],
  [kinds.accessBootstrap, { index: isIndex }],
  [kinds.indexOffset, { offset: isIndex }],
  [kinds.versionLimits, { perKey: isIndex, bytes: isIndex, room: isIndex }],
  [kinds.keyVersion, { 0: isText, 1: isValue, 2: isFlags, 3: isIndex, 4: isIndex, 5: isFlag, 6: isReplaced }],
  [kinds.end, { records: isIndex }],
]
/** Stored as lists, which are faster to iterate. */
const shapes = new Map(shapesByKind.map(([kind, shape]) => [kind, Object.entries(shape)]))

const declared = new Map<number, Test>([
  [kinds.node, node.accepts],
  [kinds.service, service.accepts],
  [kinds.check, check.accepts],
  [kinds.coordinate, coordinate.accepts],
  [kinds.autopilot, autopilot.accepts],
  [kinds.session, session.accepts],
])

/** Returns undefined for an unknown kind. */
export function isWellFormed(kind: number, body: unknown): boolean | undefined {
  const shape = shapes.get(kind)
  if (!shape) return declared.get(kind)?.(body)
  if (!isObject(body)) return false
  for (const [field, test] of shape) if (!test((body as Record<string, unknown>)[field])) return false
  return true
}
