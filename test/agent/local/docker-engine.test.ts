import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer as createPlainServer } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { askEngine, engineAddress } from '../../../src/agent/local/docker-engine.ts'
import { OpensslAuthority } from '../../support/openssl.ts'

test.each([
  ['linux', '', { socketPath: '/var/run/docker.sock' }],
  ['linux', 'unix:///run/user/1000/docker.sock', { socketPath: '/run/user/1000/docker.sock' }],
  ['win32', '', { socketPath: '//./pipe/docker_engine' }],
  ['win32', 'npipe:////./pipe/other', { socketPath: '//./pipe/other' }],
  ['win32', 'tcp://engine', { host: 'engine', port: 2375 }],
  ['linux', 'tcp://[::1]:99/', { host: '::1', port: 99 }],
  ['linux', 'tcp://:99', { host: 'localhost', port: 99 }],
  ['linux', 'engine:99', { host: 'engine', port: 99 }],
])('on %s, DOCKER_HOST=%s names an engine', (platform, DOCKER_HOST, target) => {
  expect(engineAddress({ DOCKER_HOST }, platform)).toEqual({ text: expect.any(String), target })
})

test.each([
  ['linux', 'ssh://me@engine'],
  ['linux', 'npipe:////./pipe/docker_engine'],
  ['linux', 'tcp://engine:port'],
  ['win32', 'unix:///var/run/docker.sock'],
])('on %s, DOCKER_HOST=%s is refused with the remedy', (platform, DOCKER_HOST) => {
  expect(() => engineAddress({ DOCKER_HOST }, platform)).toThrow(/^DOCKER_HOST is ".*"; use .* or tcp:/)
})

test('TLS has its own default port', () => {
  expect(
    engineAddress({ DOCKER_HOST: 'tcp://engine', DOCKER_TLS: '1', DOCKER_CERT_PATH: '/certs' }),
  ).toMatchObject({
    target: { port: 2376 },
    tls: { folder: '/certs', verify: false },
  })
})

test('with DOCKER_TLS_VERIFY, both sides show a certificate of the authority', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-docker-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const authority = new OpensslAuthority(folder)
  const pair = authority.issue('engine')
  copyFileSync(authority.issue('cert').key, join(folder, 'key.pem'))
  const tls = {
    cert: readFileSync(pair.cert),
    key: readFileSync(pair.key),
    ca: authority.pem,
    requestCert: true,
  }
  const server = createServer(tls, (_, response) => response.end('[]')).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const DOCKER_HOST = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`
  const ask = (DOCKER_CERT_PATH: string) =>
    askEngine(engineAddress({ DOCKER_HOST, DOCKER_TLS_VERIFY: '1', DOCKER_CERT_PATH }), {
      path: '/containers/json',
      signal: new AbortController().signal,
    })
  expect(await ask(folder)).toEqual([])
  await expect(ask(join(folder, 'issued'))).rejects.toThrow(/certificate/)
})

async function anEngine(statusOf: (path: string) => number) {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-docker-'))
  const engine = { version: '1.41', asked: [] as string[] }
  const server = createPlainServer(({ url = '' }, response) => {
    engine.asked.push(url)
    const status = statusOf(url)
    response.writeHead(status, status === 403 ? {} : { 'Api-Version': engine.version }).end('[]')
  }).listen(join(folder, 'socket'))
  onTestFinished(() => {
    server.close()
    rmSync(folder, { recursive: true })
  })
  await once(server, 'listening')
  const address = engineAddress({ DOCKER_HOST: `unix://${join(folder, 'socket')}` })
  const ask = () => askEngine(address, { path: '/info', signal: new AbortController().signal })
  return Object.assign(engine, { ask })
}

test('the engine is asked for its version once, and again when it refuses that one', async () => {
  let accepted = '/v1.41/info'
  const engine = await anEngine((path) => (path === '/_ping' || path === accepted ? 200 : 400))
  await engine.ask()
  await engine.ask()
  engine.version = '1.52'
  accepted = '/v1.52/info'
  await engine.ask()
  await engine.ask()
  expect(engine.asked.join(' ')).toBe(
    '/_ping /v1.41/info /v1.41/info /v1.41/info /_ping /v1.52/info /v1.52/info',
  )
})

test.each([
  ['1.9', '/v1.9/info', '/_ping /v1.9/info /v1.9/info'],
  ['1.100', '/v1.52/info', '/_ping /v1.52/info /v1.52/info'],
  ['2.0', '/info', '/_ping /v1.52/info /info /info'],
])('an engine with the API version %s that accepts %s is asked %s', async (version, accepted, asked) => {
  const engine = await anEngine((path) => (path === '/_ping' || path === accepted ? 200 : 400))
  engine.version = version
  expect([await engine.ask(), await engine.ask()]).toEqual([[], []])
  expect(engine.asked.join(' ')).toBe(asked)
})

test.each([
  [['/info'], '/_ping /info /info'],
  [['/_ping', '/info'], '/_ping /v1.41/info /info /info'],
])('behind a proxy that only allows %j, paths have no version', async (allowed, asked) => {
  const engine = await anEngine((path) => (allowed.includes(path) ? 200 : 403))
  expect([await engine.ask(), await engine.ask()]).toEqual([[], []])
  expect(engine.asked.join(' ')).toBe(asked)
})
