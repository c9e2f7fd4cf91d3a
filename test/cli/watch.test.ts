import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { runWith } from './fake-environment.ts'

test('a watch whose terminal closes while nothing runs ends', async () => {
  const waiting = Promise.withResolvers<void>()
  const agent = createServer((request, response) => {
    if (request.url === '/v1/agent/self') response.end('{}')
    else waiting.resolve()
  })
  await new Promise<void>((resolve) => agent.listen(0, '127.0.15.1', resolve))
  try {
    const heard = new Map<string, () => void>()
    const onSignal: CliEnvironment['onSignal'] = (name, run) => void heard.set(name, run)
    const CONSUL_HTTP_ADDR = `127.0.15.1:${(agent.address() as AddressInfo).port}`
    const outcome = runWith(['watch', '-type=key', '-key=x', 'cat'], {
      environment: { CONSUL_HTTP_ADDR },
      onSignal,
    })
    await waiting.promise
    heard.get('SIGHUP')?.()
    expect(await outcome).toEqual({ code: 0, stdout: '', stderr: '' })
  } finally {
    agent.closeAllConnections()
    agent.close()
  }
})

test.each([
  ['Permission denied: token lacks agent:read', 'narrow', 0],
  ['Permission denied: anonymous token lacks agent:read', '', 1],
  ['ACL not found', 'unknown', 1],
])('a watch needs a known token, but no permission for the agent: %s', async (refusal, token, code) => {
  const agent = createServer(({ url }, response) => {
    if (url === '/v1/agent/self') response.writeHead(403).end(refusal)
    else response.writeHead(200, { 'X-Consul-Index': '1' }).end('[]')
  })
  await new Promise<void>((resolve) => agent.listen(0, '127.0.15.1', resolve))
  onTestFinished(() => agent.close().closeAllConnections())
  const address = `-http-addr=127.0.15.1:${(agent.address() as AddressInfo).port}`
  expect(await runWith(['watch', address, `-token=${token}`, '-type=nodes'])).toMatchObject({ code })
})
