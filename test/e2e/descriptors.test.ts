/** A server that may open 256 files gets more connections than that. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { launcherWith } from '../support/launcher.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-descriptors-'))
const server = new AgentProcess(`${net}.1`, 'server', [
  '-server',
  '-bootstrap',
  '-enable-script-checks',
  `-data-dir=${folder}/server`,
])
const client = new AgentProcess(`${net}.2`, 'client', [`-join=${server.host}`, `-data-dir=${folder}/client`])
const sockets: Socket[] = []

/** Resolves with what the server has sent when it closes the connection. */
function open(port: number, text = ''): Promise<string> {
  const socket = connect(port, server.host).on('error', () => {})
  sockets.push(socket)
  socket.write(text)
  let received = ''
  socket.on('data', (chunk) => (received += String(chunk)))
  return new Promise((resolve) => socket.on('close', () => resolve(received)))
}

beforeAll(async () => {
  server.program = launcherWith(folder, `ulimit -n 256; echo $$ >'${folder}/pid'`)
  await server.start()
  await eventually('it leads', () => server.put('/v1/kv/quiet', 'x'))
})
afterAll(async () => {
  for (const socket of sockets) socket.destroy()
  await Promise.all([server.kill(), client.kill()])
  rmSync(folder, { recursive: true, force: true })
})

test('connections beyond the limit are told why, while a new agent joins, the log grows and DNS answers', async () => {
  onTestFailed(() => console.log(server.output))
  const { headers } = await server.api.request('GET', '/v1/kv/quiet')
  const query = `GET /v1/kv/quiet?index=${String(headers['x-consul-index'])}&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n`
  const refusal = await Promise.race(Array.from({ length: 400 }, () => open(8500, query)))
  expect(refusal).toMatch(/^HTTP\/1.1 503 [^]*nearly all of its 256 file descriptors.*LimitNOFILE/)
  await Promise.race(Array.from({ length: 100 }, () => open(8600)))

  await client.start()
  await eventually('the client reaches the server', () => client.put('/v1/kv/first', 'x'))
  // More than one file of the log holds.
  for (let count = 0; count < 50; count++) await client.put('/v1/kv/big', `${count} ${'x'.repeat(400_000)}`)
  const { answers } = await new DnsClient(server.host).ask({ name: 'consul.service.consul', type: 'A' })
  expect(answers).toHaveLength(1)
  await eventually('the log says so', () => /WARN.*condition=connections-refused/.test(server.output))
  expect(server.output).not.toContain('EMFILE')
})

test('when the connections have ended, new ones are served', async () => {
  for (const socket of sockets) socket.destroy()
  const request = 'GET /v1/kv/first?raw HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'
  await eventually('twenty at once are answered', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => open(8500, request)))
    return answers.every((answer) => answer.startsWith('HTTP/1.1 200'))
  })
})

test.skipIf(!findProgram('prlimit'))(
  'without any free descriptor it keeps running, and its services stay healthy',
  async () => {
    onTestFailed(() => console.log(server.output))
    const limitTo = (count: number): void =>
      void execFileSync('prlimit', [
        '--pid',
        readFileSync(`${folder}/pid`, 'utf8').trim(),
        `--nofile=${count}:`,
      ])
    const often = { Interval: '1s', Timeout: '60s', Status: 'passing' }
    const checks = [
      { TCP: `${client.host}:8500`, ...often },
      { HTTP: `http://${client.host}:8500/v1/agent/self`, ...often },
      { Args: ['true'], ...often },
    ]
    await server.put('/v1/agent/service/register', { Name: 'web', Checks: checks })
    // It expires when every other check has had two runs.
    await server.put('/v1/agent/check/register', { Name: 'timer', TTL: '3s', Status: 'passing' })
    limitTo(10)
    for (const port of [8300, 8301, 8500, 8600]) void open(port)
    await eventually('the checks have run', () =>
      server.output.includes('check=timer from=passing to=critical'),
    )
    limitTo(256)
    await eventually('it answers again', () => server.put('/v1/kv/after', 'x'))
    const request = 'GET /v1/kv/after HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'
    await eventually('also on a new connection', async () =>
      (await open(8500, request)).startsWith('HTTP/1.1 200'),
    )
    expect(server.output).not.toContain('check=service:web')
  },
)
