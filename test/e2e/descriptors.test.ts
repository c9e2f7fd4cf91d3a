/** A server that may open 256 files gets more connections than that. */
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { launcherWith } from '../support/launcher.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-descriptors-'))
const server = new AgentProcess(`${net}.1`, 'server', ['-server', '-bootstrap', `-data-dir=${folder}/server`])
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
  server.program = launcherWith(folder, 'ulimit -n 256')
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
