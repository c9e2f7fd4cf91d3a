/** Running a check ahead of its interval, with the SDK and the command. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { startAgent } from '../../src/index.ts'
import { runWith } from '../cli/fake-environment.ts'

test('a check runs on request, and the catalog has even its new output at once', async () => {
  let body = 'starting'
  const server = createServer((_, response) => response.writeHead(401).end(body))
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
  onTestFinished(() => void server.close())
  const agent = await startAgent({}, { log: () => {} })
  onTestFinished(() => agent.stop())
  const client = new Client({ address: agent.address })
  const run = (id: string) =>
    runWith(['checks', 'run', id], { environment: { CONSUL_HTTP_ADDR: agent.address } })
  const HTTP = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const Check = { HTTP, Interval: '1h', PassingStatuses: [401], BodyContains: 'ready' }
  await client.agent.registerService({ Name: 'web', Check })
  const head = `HTTP GET ${HTTP}: 401 Unauthorized`
  expect(await run('service:web')).toMatchObject({
    code: 2,
    stdout: `critical\n${head} (the body does not contain "ready") Output: starting\n`,
  })
  for (body of ['ready', 'still ready']) {
    const Result = { Status: 'passing', Output: `${head} Output: ${body}` }
    expect(await client.agent.runCheck('service:web')).toMatchObject({
      ServiceName: 'web',
      ...Result,
      Result,
    })
    expect(await client.health.checks('web')).toMatchObject([Result])
  }
  await client.agent.registerCheck({ Name: 'beat', TTL: '1h' })
  expect(await run('beat')).toMatchObject({ code: 1, stderr: expect.stringContaining('has the type ttl') })
  expect(await run('absent')).toMatchObject({ code: 1, stderr: expect.stringContaining('Unknown check ID') })
})
