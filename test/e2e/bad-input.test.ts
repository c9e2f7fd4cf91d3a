/** What people and programs do wrong: a clear message, nothing lost, nothing crashed. */
import { createSocket } from 'node:dgram'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = TestCluster.withDefaultTiming(net)
const [server] = cluster.servers as [AgentProcess]

beforeAll(() => cluster.start())
afterAll(() => cluster.stop())

describe('an agent that cannot start prints the reason and the remedy', () => {
  const start = (...args: string[]) => run(['agent', ...args])

  test('an unknown flag', async () => {
    const { code, stderr } = await start('-dev', '-datacentre=dc1')
    expect(code).toBe(1)
    expect(stderr).toMatch(/-datacentre.*did you mean -datacenter\?/)
  })

  test('-bootstrap-expect with -dev', async () => {
    const { code, stderr } = await start('-dev', '-bootstrap-expect=3')
    expect(code).toBe(1)
    expect(stderr).toContain(`'bootstrap_expect > 0' not allowed in dev mode`)
  })

  test('a port that is taken', async () => {
    const { code, stderr } = await start('-dev', `-bind=${server.host}`, `-client=${server.host}`)
    expect(code).toBe(1)
    expect(stderr).toMatch(new RegExp(`${net}.1:\\d+.*in use`))
  })

  test('a data directory that is a file', async () => {
    const file = join(cluster.dataDir(1), 'a-file')
    writeFileSync(file, '')
    const { code, stderr } = await start(`-bind=${net}.8`, `-client=${net}.8`, `-data-dir=${file}`)
    expect(code).toBe(1)
    expect(stderr).toMatch(/a-file.*not a directory/)
  })

  test('a data directory that another agent is using', async () => {
    const args = ['-server', '-bootstrap', `-bind=${net}.8`, `-client=${net}.8`]
    const { code, stderr } = await start(...args, `-data-dir=${cluster.dataDir(1)}`)
    expect(code).toBe(1)
    expect(stderr).toContain(cluster.dataDir(1))
  })
})

test('a server with the data of another cluster is kept out, and both clusters keep their data', async () => {
  onTestFailed(() => console.log(cluster.output(), stranger.output))
  const args = ['-server', '-bootstrap', `-data-dir=${cluster.dataDir(7)}`]
  const stranger = new AgentProcess(`${net}.7`, 'stranger', args)
  onTestFinished(async () => {
    await stranger.kill()
  })
  await stranger.start()
  await eventually('the stranger leads itself', () => stranger.put('/v1/kv/whose', 'the stranger'))
  await server.put('/v1/kv/whose', 'the cluster')
  // A new cluster can be written to before it has the id by which others know it.
  for (const agent of [stranger, server]) {
    await eventually(`${agent.name} tells whose data it holds`, async () => {
      const members = await agent.get<{ Name: string; Tags: { cluster?: string } }[]>('/v1/agent/members')
      return members.find(({ Name }) => Name === agent.name)?.Tags.cluster
    })
  }

  await eventually('it is kept out, and learns why', async () => {
    const { status, body } = await stranger.api.request('PUT', `/v1/agent/join/${server.host}`)
    expect(status).toBe(500)
    return body.toString().includes('a server never changes its cluster')
  })
  for (const [agent, owner] of [
    [stranger, 'the stranger'],
    [server, 'the cluster'],
  ] as const) {
    expect((await agent.api.request('GET', '/v1/kv/whose', { query: 'raw' })).body.toString()).toBe(owner)
    expect(await agent.get<object[]>('/v1/agent/members')).toHaveLength(agent === stranger ? 1 : 3)
  }
})

test('requests that cannot be have their answer', async () => {
  const ask = async (method: string, path: string, more: { query?: string; body?: string } = {}) => {
    const { status, body } = await server.api.request(method, path, more)
    return `${status} ${body.toString()}`
  }
  expect(await ask('PUT', '/v1/kv/big', { body: 'x'.repeat(524_289) })).toMatch(
    /^413 Request body\(524289 bytes\) too large/,
  )
  expect(await ask('PUT', '/v1/kv/big', { body: 'x'.repeat(524_288) })).toBe('200 true')
  expect(await ask('PUT', '/v1/agent/service/register', { body: '{"Name": "x"' })).toMatch(
    /^400 Request decode failed/,
  )
  expect(await ask('PUT', '/v1/catalog/register', { body: '{"Bogus": 1}' })).toMatch(
    /^400 .*unknown field "Bogus"/,
  )
  expect(await ask('GET', '/v1/nothing')).toMatch(/^404 Invalid URL path: not a recognized HTTP API endpoint/)
  expect(await ask('POST', '/v1/catalog/nodes')).toBe('405 method POST not allowed')
  expect(await ask('GET', '/v1/kv/a', { query: 'stale&consistent' })).toMatch(
    /^400 Cannot specify \?stale with \?consistent/,
  )
})

test('garbage on the gossip and server ports changes nothing', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const random = seededRandom(25)
  const garbage = (size: number): Buffer => Buffer.from(Array.from({ length: size }, () => random.below(256)))
  const udp = createSocket('udp4')
  await new Promise<void>((resolve) => udp.bind(0, `${net}.99`, resolve))
  for (let packet = 0; packet < 500; packet++) {
    await new Promise((resolve) => udp.send(garbage(1 + random.below(1_400)), 8301, server.host, resolve))
  }
  await new Promise<void>((resolve) => udp.close(resolve))
  for (const port of [8300, 8301]) {
    for (const bytes of [
      garbage(5_000),
      Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'),
      Buffer.alloc(100, 0xff),
    ]) {
      const socket = connect({ host: server.host, port, localAddress: `${net}.99` })
      // The server may well cut the connection while we talk. `once` would fail then.
      socket.on('error', () => {})
      const closed = new Promise((resolve) => void socket.on('close', resolve))
      socket.end(bytes)
      socket.resume()
      await closed
    }
  }
  await server.put('/v1/kv/after-garbage', 'fine')
  for (const agent of cluster.servers) {
    await eventually(`${agent.name} sees three members alive`, async () => {
      const members = await agent.get<{ Status: number }[]>('/v1/agent/members')
      return members.map(({ Status }) => Status).join() === '1,1,1'
    })
  }
  expect(cluster.output()).not.toMatch(/^ +at .*:\d+:\d+/m)
})
