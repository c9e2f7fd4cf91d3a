/**
 * `npm run check-platform`: a smoke test for systems on which the suites do not run. One server must run a check, answer over HTTP and DNS,
 * and keep its data when it is killed. `npm run check-platform -- LANGUAGE` also runs that example against it.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client } from '../sdk/src/index.ts'
import {
  endPrograms,
  fromSources,
  neutralEnvironment,
  startProgram,
  until,
  type Program,
} from './example-programs.ts'

/** macOS has no other loopback address, so the ports differ from those of an agent that may be running. */
const host = '127.0.0.1'
const ports = { server: 18300, 'serf-lan': 18301, 'serf-wan': 18302, http: 18500, dns: 18600, 'grpc-tls': -1 }
const address = `${host}:${ports.http}`
const folder = mkdtempSync(join(tmpdir(), 'proconsul-platform-'))
const client = new Client({ address: `http://${address}`, retryMs: 0 })
const env = { ...neutralEnvironment(), CONSUL_HTTP_ADDR: address }
const servers: Program[] = []

async function start(): Promise<Program> {
  const flags = [
    '-server',
    '-bootstrap-expect=1',
    '-ui',
    '-node=platform',
    `-bind=${host}`,
    `-data-dir=${folder}`,
    ...Object.entries(ports).map(([name, port]) => `-${name}-port=${port}`),
  ]
  const server = startProgram([...fromSources, 'agent', ...flags], { env })
  servers.push(server)
  await until(server, async () => (await client.status.leader().catch(() => '')) || undefined)
  return server
}

async function verify(server: Program): Promise<void> {
  assert.equal((await client.kv.get('colour'))?.text, 'green')
  await until(server, async () => (await client.health.service('shop', { passing: true }))[0])
  const resolver = new Resolver()
  resolver.setServers([`${host}:${ports.dns}`])
  assert.equal((await resolver.resolveSrv('shop.service.consul'))[0]?.port, 8080)
  assert.match(await (await fetch(`http://${address}/ui/`)).text(), /<html/)
}

try {
  const first = await start()
  await client.kv.set('colour', 'green')
  await client.agent.registerService({ Name: 'shop', Port: 8080, Check: { TCP: address, Interval: '1s' } })
  await verify(first)
  await endPrograms(servers, 'SIGKILL')
  await verify(await start())
  console.log(`Keys, checks, DNS and the web UI work on ${process.platform}, also after a crash.`)
  for (const language of process.argv.slice(2)) {
    const example = spawn(process.execPath, [join(import.meta.dirname, 'example.ts'), language], {
      env,
      stdio: 'inherit',
    })
    const [code] = await once(example, 'exit')
    if (code !== 0) process.exitCode = 1
  }
} finally {
  await endPrograms(servers, 'SIGKILL')
  rmSync(folder, { recursive: true, maxRetries: 10 })
}
