import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import type { ApiReply } from '../../../src/ports/request.ts'
import { ApiClient } from '../../../src/api/client/client.ts'
import { defaultRules, withIpv6Loopback, type HttpRules } from '../../../src/api/http/http-rules.ts'
import { loadUiFiles, startListener, type Listener, type ListenerSettings } from '../../../src/api/index.ts'
import { routes } from '../../support/routes.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-http-'))
afterAll(() => rmSync(folder, { recursive: true }))
const listeners: Listener[] = []
afterEach(async () => {
  for (const listener of listeners.splice(0)) await listener.stop()
})

const done: ApiReply = { status: 200, headers: { 'Content-Type': 'text/plain' }, body: Buffer.from('done') }

/** Each load runs the bundler. */
const usualUi = loadUiFiles()

async function serve(settings: ListenerSettings, ui = usualUi): Promise<ApiClient> {
  const listener = await startListener({ routes, handler: async () => done, ui: await ui }, settings)
  listeners.push(listener)
  const { host, port } = listener.address
  return new ApiClient({ address: port === 0 ? `unix://${host}` : `${host}:${port}` })
}

const ruled = (rules: Partial<HttpRules>, ui = usualUi): Promise<ApiClient> =>
  serve({ host: '127.0.66.3', port: 0, rules: { ...defaultRules, ...rules } }, ui)

test('blocked paths are rejected, with all paths below them', async () => {
  const client = await ruled({ blockedPaths: ['/v1/agent', '/v1/kv/private'] })
  const blocked = { status: 403, body: Buffer.from('Endpoint is blocked by agent configuration') }
  expect(await client.request('GET', '/v1/agent/self')).toMatchObject(blocked)
  expect(await client.request('GET', '/v1/kv/private/a')).toMatchObject(blocked)
  expect(await client.request('GET', '/v1/kv/%70rivate/a')).toMatchObject(blocked)
  expect(await client.request('GET', '/v1/kv/%70rivate/%ff')).toMatchObject(blocked)
  expect((await client.request('GET', '/v1/kv/public')).status).toBe(200)
})

test.each([
  ['/v1/kv', '/v1/watch/kv/', 403],
  ['/v1/kv/private', '/v1/watch/kv/%70rivate/a', 403],
  ['/v1/kv/private', '/v1/watch/kv/public', 200],
  ['/v1/kv/$&', '/v1/watch/kv/$&', 403],
  ['/v1/health', '/v1/watch/service/web', 403],
  ['/v1/health/service/db', '/v1/watch/service/web', 200],
  ['/v1/catalog', '/v1/watch/services', 403],
  ['/v1/catalog', '/v1/internal/dns/resident/10.0.0.1', 403],
  ['/v1/query/db/execute', '/v1/internal/query/db', 403],
  ['/v1/acl/tokens', '/v1/internal/acl/records/tokens', 403],
  ['/v1/acl/tokens', '/v1/internal/acl/records/roles', 200],
  ['/v1/agent', '/v1/internal/consul-agents', 403],
])('with %s blocked, our own endpoint %s answers %i', async (blocked, path, status) => {
  const client = await ruled({ blockedPaths: [blocked] })
  expect((await client.request('GET', path)).status).toBe(status)
})

test('only the configured networks can write; all can read', async () => {
  const elsewhere = await ruled({ writersFrom: ['10.0.0.0/8', '::1/128'] })
  expect(await elsewhere.request('PUT', '/v1/kv/a')).toMatchObject({
    status: 403,
    body: Buffer.from('Access is restricted'),
  })
  expect((await elsewhere.request('DELETE', '/v1/kv/a')).status).toBe(403)
  expect((await elsewhere.request('GET', '/v1/kv/a')).status).toBe(200)
  const here = await ruled({ writersFrom: ['10.0.0.0/8', '127.0.0.0/8'] })
  expect((await here.request('PUT', '/v1/kv/a')).status).toBe(200)
})

test.each([
  [['127.0.0.0/8'], ['127.0.0.0/8', '::1/128']],
  [['0.0.0.0/0'], ['0.0.0.0/0', '::1/128']],
  [
    ['10.0.0.0/8', '127.0.0.2/32'],
    ['10.0.0.0/8', '127.0.0.2/32'],
  ],
  [[], []],
])('with a listener on 0.0.0.0, the writers %j are %j', (configured, expected) => {
  expect(withIpv6Loopback(configured)).toEqual(expected)
})

test('every answer has the headers of the operator, and keeps its own', async () => {
  const client = await ruled({ headers: { 'Access-Control-Allow-Origin': '*', 'Content-Type': 'text/html' } })
  const answers = [await client.request('GET', '/v1/kv/a'), await client.request('GET', '/nowhere')]
  for (const { headers } of answers) {
    expect(headers).toMatchObject({
      'access-control-allow-origin': '*',
      'content-type': expect.stringContaining('text/plain'),
    })
  }
})

test('the page can be served elsewhere, and then knows its address', async () => {
  const path = '/consul/ui/'
  const client = await ruled({ uiPath: path }, loadUiFiles({ path }))
  const page = await client.request('GET', `${path}services`)
  expect(page.body.toString()).toContain(`src="${path}main.js"`)
  const script = await client.request('GET', `${path}main.js`)
  expect(script.status).toBe(200)
  expect(script.body.toString()).not.toContain(`'/ui/`)
  expect(await client.request('GET', '/')).toMatchObject({ status: 301, headers: { location: path } })
})

test('the page opens for any name in its URL, also one that requests may not contain', async () => {
  const client = await ruled({})
  for (const name of ['a%0Ab', '%E2%80%AEa', '%FF', 'a//b', '/', '%2F..%2F']) {
    const { status, headers } = await client.request('GET', `/ui/kv/${name}`)
    expect([name, status, headers['content-type']]).toEqual([name, 200, 'text/html; charset=utf-8'])
  }
  expect((await client.request('GET', '/v1/kv/a%0Ab')).status).toBe(400)
  expect((await client.request('GET', '/v1/kv/%FF%0A')).status).toBe(400)
  expect((await client.request('GET', '/v1/kv/a//b')).status).toBe(307)
})

test('a page at the root does not answer for the API', async () => {
  const client = await ruled({ uiPath: '/' }, loadUiFiles({ path: '/' }))
  expect((await client.request('GET', '/kv/a//b')).headers['content-type']).toBe('text/html; charset=utf-8')
  // From clients whose base URL ends with a slash.
  for (const method of ['GET', 'PUT']) {
    const { status, headers } = await client.request(method, '//v1/kv/a')
    expect([method, status, headers.location]).toEqual([method, 307, '/v1/kv/a'])
  }
})

test('the operator can serve a page of their own', async () => {
  writeFileSync(join(folder, 'index.html'), '<script>alert("/ui/")</script>')
  const client = await ruled({}, loadUiFiles({ folder }))
  const { headers, body } = await client.request('GET', '/ui/')
  expect(body.toString()).toBe('<script>alert("/ui/")</script>')
  expect(headers).not.toHaveProperty('content-security-policy')
  writeFileSync(join(folder, 'data.json'), '[1]')
  const asked = await ruled({}, loadUiFiles({ folder }))
  expect((await asked.request('GET', '/ui/data.json', { query: 'pretty&x=%zz' })).status).toBe(200)
  mkdirSync(join(folder, 'images'))
  writeFileSync(join(folder, 'images/logo.webp'), 'a picture')
  const withImage = await ruled({}, loadUiFiles({ folder }))
  expect((await withImage.request('GET', '/ui/images/logo.webp')).body.toString()).toBe('a picture')
})

describe('a file in place of an address', () => {
  const rights = { mode: 0o640, user: String(process.getuid?.()) }

  test('serves programs on this host, with the rights it was given', async () => {
    const file = join(folder, 'agent.sock')
    const client = await serve({ file, rights })
    expect((await client.request('GET', '/v1/kv/a')).body.toString()).toBe('done')
    expect(statSync(file).mode & 0o777).toBe(0o640)
  })

  test('a Unix domain socket replaces one of a killed agent, and no other file', async () => {
    const file = join(folder, 'left.sock')
    const killed = createServer()
    await new Promise<void>((resolve) => killed.listen(file, resolve))
    const client = await serve({ file, rights })
    expect((await client.request('GET', '/v1/kv/a')).status).toBe(200)
    await new Promise((resolve) => killed.close(resolve))
    const notes = join(folder, 'notes.txt')
    writeFileSync(notes, 'keep me')
    await expect(serve({ file: notes, rights })).rejects.toThrow(
      `the HTTP API cannot listen on ${notes}: a file with this name exists and is not a socket`,
    )
    expect(statSync(notes).size).toBe(7)
  })

  test('needs a folder', async () => {
    await expect(serve({ file: join(folder, 'nowhere/agent.sock'), rights })).rejects.toThrow(
      'agent.sock: its directory must exist and be writable by this user',
    )
  })

  test('cannot belong to a user that does not exist', async () => {
    await expect(
      serve({ file: join(folder, 'who.sock'), rights: { user: 'nobody-of-that-name' } }),
    ).rejects.toThrow('"nobody-of-that-name" is not in /etc/passwd; see unix_sockets')
  })
})
