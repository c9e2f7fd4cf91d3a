/** "Replace a stolen key" of docs/encryption.md, while a client and a server with only the old key are members. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-stolen-key-'))
const [oldKey, newKey] = [1, 2].map((fill) => Buffer.alloc(32, fill).toString('base64')) as [string, string]
const file = join(folder, 'key.json')
writeFileSync(file, JSON.stringify({ encrypt: oldKey }))

/** Queries wait for silent members for a multiple of this interval. */
const quick = '-hcl=gossip_lan { gossip_interval = "100ms" } gossip_wan { gossip_interval = "100ms" }'
const agent = (at: number, name: string, ...flags: string[]): AgentProcess =>
  new AgentProcess(`${net}.${at}`, name, [
    `-data-dir=${join(folder, name)}`,
    quick,
    '-log-level=debug',
    ...flags,
  ])
const [own, stolen] = [`-config-file=${file}`, `-encrypt=${oldKey}`]
const server = agent(1, 'server', own, '-server', '-bootstrap-expect=1')
const client = agent(2, 'client', own, `-retry-join=${server.host}`)
const thieves = [
  agent(3, 'thief', stolen, `-retry-join=${server.host}`),
  agent(
    4,
    'far-thief',
    stolen,
    '-server',
    '-bootstrap-expect=1',
    '-datacenter=far',
    `-retry-join-wan=${server.host}`,
  ),
]
const agents = [server, client, ...thieves]
afterAll(async () => {
  await Promise.all(agents.map((each) => each.kill()))
  rmSync(folder, { recursive: true })
})

const keyring = (at: AgentProcess, flag: string): Promise<Outcome> =>
  run(['keyring', `-http-addr=${at.host}:8500`, flag])

/** Resolves with the list when all four members have answered. */
const listAt = (at: AgentProcess): Promise<string> =>
  eventually(`${at.name} lists the keys of all`, async () => {
    const text = (await at.api.request('GET', '/v1/operator/keyring')).body.toString()
    return /"NumNodes":3/.test(text) && /"NumNodes":2/.test(text) && text
  })

const keysOf = ({ dataDir }: AgentProcess, name = 'local'): string =>
  readFileSync(join(dataDir, 'serf', `${name}.keyring`), 'utf8')

async function expectConcealed(): Promise<string> {
  const lists = await Promise.all(thieves.map(listAt))
  expect(lists.join()).not.toContain(newKey)
  return /fingerprint:\w+/.exec(lists.join())?.[0] ?? 'no fingerprint'
}

test('they never get the new key, and the operator need not wait for them', async () => {
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
  await server.start()
  await Promise.all([client, ...thieves].map((each) => each.start()))
  await Promise.all(thieves.map(listAt))

  writeFileSync(file, JSON.stringify({ encrypt: newKey }))
  for (const each of [server, client]) await each.put('/v1/agent/reload')
  await expectConcealed()
  for (const flag of [`-install=${newKey}`, `-use=${newKey}`]) {
    await eventually(`${flag} is refused`, async () =>
      (await keyring(server, flag)).stderr.includes('nodes lack this key'),
    )
  }
  await server.kill()
  await server.start()
  const fingerprint = await expectConcealed()

  await eventually('the own agents use the new key', async () => {
    await keyring(client, `-use=${fingerprint}`)
    return [server, client].every(({ output }) => output.includes('the new gossip key is in use'))
  })
  await eventually('the old key is removed', async () => {
    await keyring(client, `-remove=${oldKey}`)
    return ![keysOf(server), keysOf(server, 'remote'), keysOf(client)].join().includes(oldKey)
  })
  await eventually('the cluster works', async () => (await client.put('/v1/kv/secret', 'gold')) === 'true')
  const [thief, farThief] = thieves as [AgentProcess, AgentProcess]
  await expect(thief.put(`/v1/agent/join/${server.host}`)).rejects.toThrow()
  await expect(farThief.put(`/v1/agent/join/${server.host}?wan=1`)).rejects.toThrow()
  const known = [keysOf(thief), keysOf(farThief, 'remote'), ...agents.map(({ output }) => output)]
  expect(known.filter((text) => text.includes(newKey))).toEqual([])
}, 180_000)
