/** Servers of Consul and ours that meet in one pool, as when somebody exchanges the program on one host after the other. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-mixed-'))
const args = (name: string, expected: number): string[] => [
  '-server',
  `-bootstrap-expect=${expected}`,
  `-data-dir=${join(folder, name)}`,
]
const consul = new ConsulProcess(`${net}.1`, 'consul-1', args('consul-1', 1))
const leading = new AgentProcess(`${net}.2`, 'ours-1', args('ours-1', 1))
const waiting = new AgentProcess(`${net}.3`, 'ours-2', [...args('ours-2', 2), `-retry-join=${consul.host}`])
const agents = [consul, leading, waiting]
const sentence =
  'consul-1 is a server of Consul and cannot be in one cluster with servers of Proconsul; stop it'

beforeAll(() => Promise.all(agents.map((agent) => agent.start())))
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

test('a new Proconsul server does not count it, and reports why there is no leader', async () => {
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
  await eventually('its log names the server of Consul', () => waiting.output.includes(sentence))
  const { status, body } = await waiting.api.request('GET', '/v1/kv/a')
  expect({ status, text: body.toString() }).toMatchObject({
    status: 500,
    text: expect.stringContaining(`No cluster leader: ${sentence}`),
  })
})

test('a Proconsul cluster does not add it to its Raft group', async () => {
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
  await leading.put(`/v1/agent/join/${consul.host}`)
  await eventually('its log names the server of Consul', () => leading.output.includes(sentence))
  // The leader took in a server of ours after that, so it has looked at all that are there.
  await eventually('the other server of ours is in the group', async () => {
    const { Servers } = await leading.get<{ Servers: { Node: string }[] }>('/v1/operator/raft/configuration')
    expect(Servers.map(({ Node }) => Node).toSorted()).toEqual(['ours-1', 'ours-2'])
    return true
  })
})

test('a Proconsul server does not touch the data of Consul, and explains how to migrate it', async () => {
  const data = args('left-behind', 1)
  const theirs = new ConsulProcess(`${net}.4`, 'left-behind', data)
  const ours = new AgentProcess(`${net}.4`, 'left-behind', data)
  agents.push(theirs, ours)
  onTestFailed(() => console.log(theirs.output, ours.output))
  await theirs.start()
  await eventually('Consul has a key', () => theirs.put('/v1/kv/kept', 'yes'))
  await theirs.kill('SIGTERM')
  await expect(ours.start()).rejects.toThrow(
    /contains the data of a Consul server \(raft\/raft\.db\).*kv import/,
  )
  await theirs.start()
  await eventually('Consul still has it', () => theirs.get('/v1/kv/kept'))
})
