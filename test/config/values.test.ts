import { expect, test } from 'vitest'
import { readJson } from '../../src/config/values.ts'

test('null in a map of strings is an empty string, as in Consul', () => {
  expect(readJson('pairs', { description: null, rack: 'a' })).toEqual({ description: '', rack: 'a' })
  expect(readJson('pairs', { rack: [] })).toBeUndefined()
})
