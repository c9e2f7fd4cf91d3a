/** With nothing but a gossip key, only agents that have it get through the server port. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, onTestFailed, test } from 'vitest'
import { plainText, type OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { credentialsOf, TestRing } from '../rpc/secured.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { hasSecret, readSecret } from '../support/server-port.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { isFull } from '../support/full.ts'
import { SteadyWriters } from './steady-writers.ts'

const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

/** As `TestRing` has it. */
const keyOf = (number: number): string => Buffer.alloc(32, number).toString('base64')

interface Startable {
  readonly cluster: TestCluster
  readonly client: AgentProcess
  /** Puts another key into the configuration of all agents. */
  readonly configure: (key: number) => void
}

function startable(net: string): Startable {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-gossip-key-'))
  const file = join(folder, 'agent.json')
  const configure = (key: number): void => writeFileSync(file, JSON.stringify({ encrypt: keyOf(key) }))
  configure(1)
  const cluster = new TestCluster(net, [`-config-file=${file}`])
  endings.push(async () => {
    await cluster.stop()
    rmSync(folder, { recursive: true })
  })
  onTestFailed(() => console.log(cluster.output()))
  return { cluster, client: cluster.client(9, 'client-1', [`-config-file=${file}`]), configure }
}

/** Looks for this server with this gossip key. */
async function withKey(server: AgentProcess, number: number): Promise<OutgoingCredentials> {
  const { Member } = await server.get<{ Member: { Tags: { id: string } } }>('/v1/agent/self')
  const known = { serverAt: () => ({ id: Member.Tags.id, accepts: ['key' as const] }) }
  return credentialsOf({ lan: new TestRing(number), known })
}

test('agents without the key can neither read nor write, and a removed key does not work', async () => {
  const { cluster, client, configure } = startable(await claimNet())
  await cluster.start(client)
  await client.put('/v1/kv/secret', 'gold')
  const [server] = cluster.servers as [AgentProcess]
  await hasSecret(server, await withKey(server, 1), 'gold')
  expect(await readSecret(server, await withKey(server, 2))).toBe('nothing')
  expect(await readSecret(server, plainText)).toBe('nothing')

  await server.kill()
  await server.start()
  expect(await readSecret(server, plainText)).toBe('nothing')
  await cluster.ready([...cluster.servers, client])

  const writers = new SteadyWriters(client)
  writers.restMs = isFull ? 0 : 50
  endings.push(() => writers.stop())
  const changeRings = (change: string): Promise<unknown> =>
    eventually(`all agents do ${change}`, async () => {
      return (await run(['keyring', `-http-addr=${client.host}:8500`, change])).code === 0
    })
  for (const change of [`-install=${keyOf(2)}`, `-use=${keyOf(2)}`, `-remove=${keyOf(1)}`])
    await changeRings(change)
  expect(await readSecret(server, await withKey(server, 1))).toBe('nothing')
  await hasSecret(server, await withKey(server, 2), 'gold')

  // Without sending the new key through gossip, where a thief of the old one could read it.
  configure(3)
  const agents = [...cluster.servers, client]
  for (const { host } of agents) expect((await run(['reload', `-http-addr=${host}:8500`])).code).toBe(0)
  await eventually('all use the new key', () =>
    agents.every(({ output }) => output.includes('the new gossip key is in use')),
  )
  await changeRings(`-remove=${keyOf(2)}`)
  expect(await readSecret(server, await withKey(server, 2))).toBe('nothing')
  await hasSecret(server, await withKey(server, 3), 'gold')
  const count = writers.acknowledged
  await eventually('the writers go on', () => writers.acknowledged > count + 100)
  await writers.stop()
  expect(writers.refusals).toEqual([])
})
