import { expect, test } from 'vitest'
import type { Action } from '../report.ts'
import { Coverage } from './coverage.ts'

const action = (type: string, atMs: number, untilMs: number) =>
  ({ step: { type }, line: { atMs }, untilMs }) as Action

test('operations meet if one begins during the other, or soon after', () => {
  const coverage = new Coverage()
  coverage.add([action('kill', 0, 5_000), action('restore', 14_000, 15_000), action('pause', 60_000, 61_000)])
  const report = coverage.describe(true)
  expect(report).toContain('kill 1/1')
  expect(report).toContain('pause 1/0')
  expect(report).toContain('not yet: kill + pause')
  expect(report).not.toContain('not yet: kill + restore')
})
