import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AgentApi } from '../../src/cli/agent-api.ts'
import { stayInDefault } from '../../src/cli/namespaces.ts'
import { runWith } from './fake-environment.ts'

/** Answers with the namespace of each request. `homeAt` gets its number; undefined stands for Consul. */
async function agentWith(homeAt: (count: number) => string | undefined, statusElsewhere = 400) {
  const asked: string[] = []
  const server = createServer(({ url = '' }, response) => {
    const home = homeAt(asked.push(url))
    const named = /[?&]ns=(\w+)/.exec(url)?.[1]
    const name = named ?? home ?? 'default'
    if (named && !home) response.writeHead(400).write('"ns" - Namespaces are a Consul Enterprise feature')
    else if (name !== 'default') response.writeHead(statusElsewhere, { 'X-Proconsul-Namespace': name })
    response.end(JSON.stringify(name))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const api = new AgentApi({ flags: { 'http-addr': address }, environment: {}, errorPrefix: '' })
  return { api: stayInDefault(api).api, asked, address }
}

const devAfterFirst = (count: number): string => (count === 1 ? 'default' : 'dev')

const read = async (api: AgentApi, path: string): Promise<unknown> =>
  (await api.sendTo({ method: 'GET', path, query: {} })).json()

test.each([200, 400, 404])(
  'default is named only after another namespace has answered %i',
  async (status) => {
    const { api, asked } = await agentWith(devAfterFirst, status)
    for (const path of ['/a', '/b', '/c']) expect(await read(api, path)).toBe('default')
    expect(asked).toEqual(['/a', '/b', '/b?ns=default', '/c?ns=default'])
    expect(api.namespace).toBeUndefined()
  },
)

test('all requests that were under way are repeated', async () => {
  const { api } = await agentWith(() => 'dev', 200)
  expect(await Promise.all([read(api, '/a'), read(api, '/b')])).toEqual(['default', 'default'])
})

test('the command survives a return to an agent without namespaces', async () => {
  const { api } = await agentWith((count) => (count <= 2 ? 'dev' : undefined))
  expect([await read(api, '/a'), await read(api, '/b')]).toEqual(['default', 'default'])
})

test.each(['proxy -service=web -upstream=db:9191', 'grpc-certificates -service=web -cert-dir=unused'])(
  'connect %s keeps following default when its agent gets a namespace',
  async (line) => {
    const { asked, address } = await agentWith(devAfterFirst)
    const followed = vi.waitFor(() => expect(asked.join()).toContain('/ca/leaf/web?ns=default'), 20_000)
    await runWith(['connect', ...line.split(' '), `-http-addr=${address}`], {
      nextStop: () => followed.then(() => 'SIGTERM'),
    })
    await followed
  },
)
