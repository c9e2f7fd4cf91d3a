/** HAProxy in front of the agent, and in front of services that it finds through the agent. */
import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { readEvents } from '../support/event-reader.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const host = `${net}.2`
const folder = new Folder()
const agent = new AgentProcess(host, 'n1', ['-dev'])
const manual = readFileSync(join(import.meta.dirname, '../../docs/dns.md'), 'utf8')
const [, recipe = ''] = /### HAProxy\n[^]*?```\n([^]*?)```/.exec(manual) ?? []
const file = folder.write(
  'haproxy.cfg',
  `defaults
  mode http
  timeout connect 10s
  timeout client 60s
  timeout server 60s
frontend front
  bind ${host}:8080
  default_backend agent
backend agent
  server agent ${host}:8500
frontend web
  bind ${host}:8081
  default_backend web
${recipe.replaceAll('127.0.0.1', host)}`,
)
let proxy: Program

beforeAll(async () => {
  await agent.start()
  proxy = new Program('haproxy', ['-db', '-f', file])
})
afterAll(async () => {
  await Promise.all([proxy.stop(), agent.kill()])
  folder.remove()
})

test('each change comes through HAProxy as it happens', async () => {
  onTestFailed(() => console.log(proxy.output, agent.output))
  const api = new ApiClient({ address: `http://${host}:8080` })
  await proxy.ready(async () => (await api.request('GET', '/v1/agent/self')).status === 200)
  const left = new AbortController()
  const { body } = await api.open('GET', '/v1/watch/kv/a', { signal: left.signal })
  const events = readEvents(body)
  const next = async () => (await events.next()).value
  expect([(await next())?.name, (await next())?.name]).toEqual(['reset', 'ready'])
  for (const value of ['one', 'two']) {
    await agent.put('/v1/kv/a', value)
    expect((await next())?.data).toMatchObject({ Key: 'a', Value: Buffer.from(value).toString('base64') })
  }
  left.abort()
})

test('with the settings in the manual, all instances of a host get requests', async () => {
  onTestFailed(() => console.log(proxy.output, agent.output))
  const ports = [9001, 9002, 9003, 9004, 9005, 9006]
  const instances = await Promise.all(ports.map(startInstance))
  onTestFinished(() => instances.forEach((instance) => instance.close()))
  for (const port of ports) {
    const service = { ID: `web-${port}`, Name: 'web', Address: host, Port: port }
    await agent.put('/v1/agent/service/register', service)
  }
  const web = new ApiClient({ address: `http://${host}:8081` })
  const seen = new Set<string>()
  await eventually('each has answered', async () => {
    const { status, body } = await web.request('GET', '/')
    if (status === 200) seen.add(body.toString())
    return seen.size === ports.length
  })
})

async function startInstance(port: number): Promise<Server> {
  const server = createServer((_, response) => response.end(String(port)))
  await new Promise<void>((resolve) => server.listen(port, host, resolve))
  return server
}
