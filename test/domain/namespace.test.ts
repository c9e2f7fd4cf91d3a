import { expect, test } from 'vitest'
import { pathInNamespace } from '../../src/domain/namespace.ts'

test.each([
  ['default', '/v1/kv/a'],
  ['dev', '/ns/dev/v1/kv/a'],
])('between agents, a request in %s has the path %s', (namespace, path) => {
  expect(pathInNamespace(namespace, '/v1/kv/a')).toBe(path)
})
