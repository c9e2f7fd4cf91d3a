import { expect, test } from 'vitest'
import { allRights, Rights } from '../../../src/api/rights.ts'
import { controlIn } from '../../../src/namespaces/access/control-in.ts'
import type { Caller } from '../../../src/ports/access.ts'
import { tokens } from '../../support/access-control.ts'

const { access } = tokens({
  t: 'key "default" { policy = "read" } namespace "dev" { key "dev" { policy = "read" } }',
})
const caller = access.callers.of('t') as Caller
const readable = (authorizer: Caller['authorizer'] | undefined): string[] =>
  ['default', 'dev'].filter((key) => authorizer?.allows('key', 'read', key))

function rightsIn(namespace: string, found = caller): Rights {
  const control = controlIn({ ...access, callers: { of: () => found } }, namespace)
  return new Rights(control, undefined, control.callers.of('t') as Caller)
}

test('a caller has the rights of the namespace, however it is found', async () => {
  const authorizerOf = (id: string) => (id === 't' ? caller.authorizer : undefined)
  const { callers } = controlIn({ ...access, callers: { of: async () => caller, authorizerOf } }, 'dev')
  const found = [rightsIn('dev').authorizer, (await callers.of('t')).authorizer, callers.authorizerOf?.('t')]
  expect(found.map(readable)).toEqual([['dev'], ['dev'], ['dev']])
  expect(callers.authorizerOf?.('other')).toBeUndefined()
  expect(await callers.of('t')).toBe(await callers.of('t'))
  expect(rightsIn('dev').authorizer).toBe(rightsIn('dev').authorizer)
  expect(await controlIn(controlIn(access, 'dev'), 'default').callers.of('t')).toEqual(caller)
  expect(controlIn(access, 'default')).toBe(access)
})

test.for(['default', 'dev', 'prod'])('a handler in %s can ask about any namespace', (namespace) => {
  const [rights, names] = [rightsIn(namespace), ['default', 'dev', 'prod']]
  expect(names.map((name) => readable(rights.authorizerIn(name)))).toEqual([['default'], ['dev'], []])
  expect(names.map((name) => rights.hasRightIn(name))).toEqual([true, true, false])
  expect([allRights.authorizerIn(namespace), allRights.hasRightIn(namespace)]).toEqual([undefined, true])
})

test('an authorizer that knows no namespaces allows nothing outside default', () => {
  const rights = rightsIn('default', {
    ...caller,
    authorizer: { id: '', allows: () => true, allowsAllBelow: () => true },
  })
  expect(['default', 'dev'].map((name) => readable(rights.authorizerIn(name)).length)).toEqual([2, 0])
})

test('an error names the namespace, unless a block could not help or the request is in default', () => {
  expect(() => rightsIn('dev').require('key', 'write', 'a')).toThrow(/'key:write' on "a" in namespace "dev"$/)
  expect(() => rightsIn('dev').require('operator', 'read')).toThrow(/'operator:read'$/)
  expect(() => rightsIn('default').require('key', 'write', 'a')).toThrow(/on "a"$/)
})

test('unknown rights are no denial in a namespace either', () => {
  expect(rightsIn('dev', { ...caller, isUnresolved: true }).refusal('key', 'read')).toMatchObject({
    code: 'access.unresolved',
  })
})
