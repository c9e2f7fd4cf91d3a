/** An agent that lives from its files, as most do. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import type { AgentSelf } from '../../src/cli/migrate/agent-status.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-configuration-'))
const conf = join(folder, 'conf.d')
const socket = join(folder, 'agent.sock')
const agent = new AgentProcess(`${net}.1`, 'files', [`-config-dir=${conf}`])
const reload = () => run(['reload', `-http-addr=${agent.host}:8500`])

const write = (name: string, text: string): void => writeFileSync(join(conf, name), text)

beforeAll(async () => {
  mkdirSync(conf)
  write(
    'agent.hcl',
    `server = true bootstrap = true data_dir = "${folder}/data"
    addresses { http = "${agent.host} unix://${socket}" }`,
  )
  write('web.json', '{"service": {"name": "web", "port": 80, "check": {"ttl": "1h", "status": "passing"}}}')
  await agent.start()
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})
beforeEach(() => onTestFailed(() => console.log(agent.output)))

const services = async (): Promise<string[]> =>
  Object.keys(await agent.get('/v1/catalog/services')).toSorted()
const have = (...names: readonly string[]) =>
  eventually(
    `the catalog has ${names.join()}`,
    async () => (await services()).join() === names.toSorted().join(),
  )

test('its services are in the catalog, with the health defined in the file', async () => {
  await have('consul', 'web')
  expect(await agent.get('/v1/health/service/web?passing')).toMatchObject([{ Service: { Port: 80 } }])
})

test('the statistics list the Raft group in the form of Consul', async () => {
  const { Config, Stats } = await agent.get<AgentSelf>('/v1/agent/self')
  expect(Stats['raft']?.['latest_configuration']).toBe(
    `[{Suffrage:Voter ID:${Config.NodeID} Address:${agent.host}:8300}]`,
  )
})

test('a changed file takes effect without a restart, and registrations of clients stay', async () => {
  await agent.put('/v1/agent/service/register', { Name: 'mine' })
  write('web.json', '{"service": {"name": "api"}, "node_meta": {"rack": "7"}, "datacenter": "elsewhere"}')
  expect(await reload()).toEqual({ code: 0, stdout: 'Configuration reload triggered\n', stderr: '' })
  await have('api', 'consul', 'mine')
  expect(await agent.get('/v1/agent/self')).toMatchObject({
    Config: { Datacenter: 'dc1' },
    Meta: { rack: '7' },
  })
  await eventually('the log names what did not change', () =>
    agent.output.includes('need a restart to take effect: settings=[datacenter]'),
  )
})

test('an invalid file is reported, and the agent continues with the old configuration', async () => {
  write('bad.hcl', 'service { nme = "x" }')
  const { code, stderr } = await reload()
  expect(code).toBe(1)
  expect(stderr).toMatch(/^Error reloading: Unexpected response code: 500 \(Failed to register service ""/)
  await have('api', 'consul', 'mine')
  rmSync(join(conf, 'bad.hcl'))
})

test('programs on this host reach it through a file', async () => {
  const { code, stdout } = await run(['members'], { CONSUL_HTTP_ADDR: `unix://${socket}` })
  expect(code).toBe(0)
  expect(stdout).toMatch(/^files .* alive +server/m)
})

test('limits can be drawn and lifted while it runs', async () => {
  const put = async (): Promise<string> => {
    const { status, body } = await agent.api.request('PUT', '/v1/kv/a', { body: 'x' })
    return `${status} ${body.toString()}`
  }
  write('limits.hcl', 'limits { request_limits { mode = "enforcing" write_rate = 0 } }')
  expect((await reload()).code).toBe(0)
  const refusal = await eventually('a write is refused', async () => {
    const answer = await put()
    return !answer.startsWith('200') && answer
  })
  expect(refusal).toMatch(/^503 rate limit exceeded .* \(limits\.request_limits\.write_rate\)$/)
  rmSync(join(conf, 'limits.hcl'))
  expect((await reload()).code).toBe(0)
  expect(await put()).toBe('200 true')
})

test('SIGUSR1, which makes Consul print its metrics, does not open a debugger', async () => {
  void agent.kill('SIGUSR1')
  // Node.js would have said so by then.
  for (let count = 0; count < 20; count++) await agent.get('/v1/agent/self')
  expect(agent.output).not.toContain('Debugger listening')
})
