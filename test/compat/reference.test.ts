/** The examples of the API reference work, and every operation is sent to an agent, which `Agent` checks against the description. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { endpoints } from '../../scripts/api/endpoints.ts'
import { Agent, hosts, management, withAccessControl } from './agents.ts'
import { aclCases, cases, parseCase, readCases, type Case } from './case.ts'
import { operationFor, requestFault, responseFault } from './described.ts'
import { subjects } from './omissions/ask.ts'
import { gossipKey } from './omissions/cluster.ts'

const caseOf = (line: string): Case => parseCase(line.trim(), { area: 'reference', heading: '' })
const examples = endpoints.flatMap(({ method, path, examples = [] }) =>
  examples.map(({ target = path, body = '' }) => ({ method, target, body })),
)
const ownCases = [
  ...examples.map(({ method, target, body }) =>
    caseOf(`${method} ${target} ${typeof body === 'string' ? body : JSON.stringify(body)}`),
  ),
  ...readCases(join(import.meta.dirname, 'own-cases.txt')),
]
const streams = [
  'watch/kv/a',
  'watch/service/shop',
  'watch/services',
  'agent/metrics/stream',
  'agent/monitor',
].map((path) => caseOf(`GET /v1/${path}`))

const settings = [
  ...withAccessControl,
  `-encrypt=${gossipKey(0)}`,
  '-hcl=watches = [{ type = "health_changes" name = "on-call" args = ["cat"] }]',
]
const failures: string[] = []
let agent: Agent

beforeAll(async () => {
  agent = new Agent('proconsul', settings, { host: hosts.proconsul, flags: ['-dev', '-node=web-1'] })
  await agent.ready('web-1')
  await agent.ask(caseOf('until "RootCert" GET /v1/connect/ca/roots'))
  await agent.ask(caseOf('until "web-1" GET /v1/health/timelines?of=nodes'))
  for (const each of ownCases) {
    if (each.until !== undefined) await agent.ask(each)
    const { status, body } = await agent.send(each)
    if ((status === 200) === (each.heading === 'Refused')) failures.push(`${each.line}: ${status} ${body}`)
  }
})
afterAll(() => agent.stop())

test('the examples and cases succeed, except those that must be refused', () => expect(failures).toEqual([]))

test('the bodies of the examples are as described', () => {
  const withJson = examples.filter(({ body }) => typeof body === 'object')
  expect(withJson.length).toBeGreaterThan(10)
  expect(withJson.flatMap(({ method, target, body }) => requestFault(method, target, body) ?? [])).toEqual([])
})

test.each(streams)('$line begins as described', async ({ method, target }) => {
  const { status, headers, body } = await fetch(`http://${agent.host}:8500${target}`, {
    headers: { 'X-Consul-Token': management },
  })
  await body?.cancel()
  expect(status).toBe(200)
  expect(
    responseFault(method, target, { status, headers: Object.fromEntries(headers), body: Buffer.alloc(0) }),
  ).toBeUndefined()
})

test('every operation has a case, except the one that stops the agent', () => {
  const omissions = subjects
    .flatMap(({ write, update, read = [], clear = [] }) => [write, update || write, ...read, ...clear])
    .map(caseOf)
  const all = [...cases, ...aclCases, ...omissions, ...ownCases, ...streams]
  const sent = new Set(all.map(({ method, target }) => operationFor(method, target)?.operationId))
  expect(
    endpoints.map(({ id }) => id).filter((id) => !sent.has(id)),
    'add them to own-cases.txt',
  ).toEqual(['leave'])
})
