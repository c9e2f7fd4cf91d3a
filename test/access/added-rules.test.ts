import { expect, test } from 'vitest'
import { withRights, type Right } from '../../src/access/added-rules.ts'
import { readPolicy } from '../../src/access/read-policy.ts'

const rightOf = (text: string): Right => {
  const [kind = '', level, name = ''] = text.split(':')
  return { resource: kind.replace('_prefix', ''), isPrefix: kind.endsWith('_prefix'), level, name } as Right
}
const extended = (text: string, rights: string, namespace?: string): string =>
  withRights(text, rights.split(' ').map(rightOf), [readPolicy(text, 'request')], namespace)

const [writesA, readsA] = ['key_prefix "a/" { policy = "write" }\n', 'key_prefix "a/" { policy = "read" }\n']
const shop = 'service_prefix "shop" { policy = "write" }\n'
const intentions = 'service_prefix "" { policy = "read" intentions = "deny" }\n'

test.each([
  ['a longer prefix would narrow a right', writesA, 'key_prefix:read:a/b/ key:read:a/c', ''],
  ['the same holds within one grant', '', 'key_prefix:read:a/b/ key_prefix:write:a/', writesA],
  ['a stronger right is added', readsA, 'key_prefix:write:a/', writesA],
  ['a deny for the same name stays alone', 'key "a" { policy = "deny" }', 'key:read:a', ''],
  ['a comment at the end hides nothing', '# by hand', 'key_prefix:read:a/', `\n${readsA}`],
  ['operator covers the mesh', 'operator = "write"\n', 'mesh:read', ''],
  [
    'intentions keep the service',
    shop,
    'intention:write:shop-1',
    'service "shop-1" { policy = "write" intentions = "write" }\n',
  ],
  [
    'a service keeps its intentions',
    intentions,
    'service:write:a',
    'service "a" { policy = "write" intentions = "deny" }\n',
  ],
])('%s', (_, before, rights, added) => {
  const after = extended(before, rights)
  expect(after).toBe(before + added)
  expect(extended(after, rights)).toBe(after)
})

test('a right without names is raised, because it can be set only once', () => {
  expect(extended('mesh = "read"\n# end\n', 'mesh:write')).toBe('# end\nmesh = "write"\n')
})

test('in a namespace, only shared rights stay outside the block, and plain rules do not count', () => {
  const after = extended(writesA, 'key_prefix:read:a/ event:write:deploy', 'dev')
  expect(after).toBe(`${writesA}event "deploy" { policy = "write" }\nnamespace "dev" {\n  ${readsA}}\n`)
  expect(extended(after, 'key_prefix:read:a/', 'dev')).toBe(after)
})
