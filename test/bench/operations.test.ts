import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { exclusions, operationOf, operations } from '../../bench/operations/coverage.ts'
import { parseRows, parseStep, readRows } from '../../bench/operations/rows.ts'
import { hasFailed, isGrowing, isSlower, tableOf, type Result } from '../../bench/operations/table.ts'
import { Target } from '../../bench/operations/target.ts'

const rows = readRows()
const timed = new Set(rows.map((row) => operationOf(row.timed)))
const excluded = Object.values(exclusions).flat()

test('every route and command has a row in bench/operations/rows/, or a reason in coverage.ts', () => {
  expect(operations.filter((name) => !timed.has(name) && !excluded.includes(name))).toEqual([])
})

test('every step uses a route or command that exists', () => {
  const steps = rows.flatMap((row) => [...row.once, ...row.each, row.timed, ...row.after])
  expect(steps.filter((step) => step.verb !== '>' && !operationOf(step))).toEqual([])
})

test('only what exists and has no row is excluded', () => {
  expect(excluded.filter((name) => !operations.includes(name) || timed.has(name))).toEqual([])
})

test('no two rows have the same title', () => {
  const titles = rows.map(({ title }) => title)
  expect(titles.filter((title, at) => titles.indexOf(title) !== at)).toEqual([])
})

test('a read always follows a write, and steps apply only to their group', () => {
  const parsed = parseRows('each PUT /v1/kv/a {n}\none GET /v1/kv/a\n\none GET /v1/status/leader\n')
  expect(parsed.map(({ each }) => each.map(({ rest }) => rest))).toEqual([
    ['/v1/kv/a {n}'],
    ['/v1/kv/tick {n}'],
  ])
})

test('a line that is not a step is an error', () => {
  expect(() => parseRows('GET /v1/kv/a')).toThrow('is not a step')
})

test.each([
  ['one GET /v1/kv/a', 500, 'No cluster leader'],
  ['one stream GET /v1/watch/kv/a', 403, 'Permission denied'],
  ['one PUT /v1/kv/a?cas=1', 200, 'false'],
  ['one GET /v1/health/service/a', 200, '[]'],
])('%s has no time after the reply %i %s', async (line, status, body) => {
  const server = createServer((_, response) => response.writeHead(status, { connection: 'close' }).end(body))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const agent = { host: '127.0.0.1', url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const target = new Target({ product: 'proconsul', size: 100, agent, program: '', folder: tmpdir() })
  await expect(target.run(parseStep(line))).rejects.toThrow(`${status} ${body}`)
})

const result = (title: string, times: Result['times'], isAboutOne = true): Result => ({
  title,
  times,
  isAboutOne,
})

test.each([
  [[0.9, 0.9], [0.3, 0.3], false],
  [[14, 14], [10, 10], false],
  [[3, 3], [2, 3], true],
  [[3, 3], [3, 2], true],
])('%j beside %j is slower only by both the ratio and a millisecond', (proconsul, consul, expected) => {
  expect(isSlower(result('', { proconsul, consul }))).toBe(expected)
})

test('only a row about one item must not grow', () => {
  expect([true, false].map((one) => isGrowing(result('', { proconsul: [1, 2] }, one)))).toEqual([true, false])
})

test('only an earlier release may lack an operation', () => {
  const failsIn = (product: string): boolean => hasFailed(result('', { [product]: [1, 'failed'] }))
  expect(['proconsul', 'consul', '0.12.0'].map(failsIn)).toEqual([true, true, false])
})

test('the short table has the rows that miss the aim, the worst first', () => {
  const results = Object.entries({ fine: 1, bad: 3, worse: 9 }).map(([title, ms]) =>
    result(title, { proconsul: [ms, ms], consul: [1, 1] }),
  )
  const titles = (showsAll: boolean): unknown =>
    tableOf(results, ['proconsul', 'consul'], showsAll).match(/`\w+`/g)
  expect(titles(false)).toEqual(['`worse`', '`bad`'])
  expect(titles(true)).toEqual(['`worse`', '`bad`', '`fine`'])
})
