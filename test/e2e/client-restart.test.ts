/** A client agent restarts, while programs on other hosts keep looking up its service. */
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-restart-'))
const agent = (number: number, name: string, ...flags: string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [`-data-dir=${join(folder, name)}`, ...flags])
const server = agent(1, 'server', '-server', '-bootstrap')
const host = agent(2, 'host', `-join=${server.host}`, '-enable-script-checks')
const other = agent(3, 'other', `-join=${server.host}`)
const witness = agent(4, 'witness', `-join=${server.host}`)
const agents = [server, host, other, witness]

let probes = 0
const program = createServer((_, response) => response.end(String(++probes)))
const unit = readFileSync(join(import.meta.dirname, '../../scripts/package/debian/proconsul.service'), 'utf8')
const restartSignal = /^RestartKillSignal=(\w+)$/m.exec(unit)?.[1] as NodeJS.Signals

async function lookUp(at: AgentProcess): Promise<string> {
  const instances = await at.get<unknown[]>('/v1/health/service/web?passing')
  const { answers } = await new DnsClient(at.host).ask({ name: 'web.service.consul', type: 'A' })
  return `${instances.length} passing, ${answers.length} in DNS`
}

async function memberAt(at: AgentProcess, name: string) {
  type Member = { Name: string; Status: number; Tags: Record<string, string> }
  return (await at.get<Member[]>('/v1/agent/members')).find(({ Name }) => Name === name)
}

beforeAll(async () => {
  await once(program.listen(8080, host.host), 'listening')
  await server.start()
  await Promise.all([host, other, witness].map((each) => each.start()))
  const often = { Interval: '1s', Timeout: '60s' }
  await host.put('/v1/agent/service/register', { Name: 'db', Check: { TTL: '10m', Status: 'passing' } })
  const checks = [
    { HTTP: `http://${host.host}:8080/`, ...often },
    { TCP: `${host.host}:8080`, ...often },
    { Args: ['true'], ...often },
    { CheckID: 'heartbeat', TTL: '10m' },
    { AliasService: 'db' },
    { AliasNode: 'server' },
  ]
  await host.put('/v1/agent/service/register', { Name: 'web', Port: 8080, Checks: checks })
  await host.put('/v1/agent/check/pass/heartbeat')
  for (const at of [server, other]) {
    await eventually('the service is found', async () => (await lookUp(at)) === '1 passing, 1 in DNS')
  }
})
afterAll(async () => {
  await Promise.all(agents.map((each) => each.kill()))
  program.close()
  rmSync(folder, { recursive: true, force: true })
})

test('no lookup fails during a restart with the signal of the systemd unit, even one longer than failure detection', async () => {
  onTestFailed(() => console.log(server.output, host.output))
  const before = await other.get('/v1/health/node/host')
  const seen = new Set<string>()
  const over = new AbortController()
  const lookups = [server, other].map(async (at) => {
    while (!over.signal.aborted) {
      seen.add(await lookUp(at).catch(String))
      await delay(25)
    }
  })
  await host.kill(restartSignal)
  // A member that goes away later, without a word, measures the time.
  await witness.kill()
  await eventually('the witness has failed', async () => (await memberAt(server, 'witness'))?.Status === 4)
  const probesBefore = probes
  await host.start()
  await eventually('its checks run again', () => probes > probesBefore + 1)
  await eventually('it is back', async () => !(await memberAt(server, 'host'))?.Tags['restarting'])
  over.abort()
  await Promise.all(lookups)
  expect([...seen]).toEqual(['1 passing, 1 in DNS'])
  // Even a change between two lookups would have changed an index.
  expect(await other.get('/v1/health/node/host')).toEqual(before)
})

test('after SIGTERM, it still leaves with its services', async () => {
  expect(await host.kill('SIGTERM')).toBe(0)
  await eventually('the service is gone', async () => (await lookUp(other)) === '0 passing, 0 in DNS')
})
