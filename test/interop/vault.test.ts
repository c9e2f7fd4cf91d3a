/** Vault keeps its secrets, its lock and its registration in the registry, behind a client agent. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const cluster = new TestCluster(net)
const client = cluster.client(4, 'vault-host')
const folder = new Folder()
const nodes = [`${net}.11`, `${net}.12`]
const running: Program[] = []
let token = ''

async function ask<T>(node: string, method: string, path: string, body?: object): Promise<T> {
  const reply = await fetch(`http://${node}:8200/v1/${path}`, {
    method,
    headers: { 'X-Vault-Token': token },
    ...(body && { body: JSON.stringify(body) }),
  })
  const text = await reply.text()
  if (!reply.ok) throw new Error(`vault: ${method} ${path}: ${reply.status} ${text}`)
  return (text === '' ? undefined : JSON.parse(text)) as T
}

const isActive = async (node: string): Promise<boolean> =>
  (await ask<{ is_self: boolean }>(node, 'GET', 'sys/leader')).is_self

const active = (): Promise<string> =>
  eventually('one node is active', async () => {
    const states = await Promise.all(nodes.map(isActive))
    return states.filter(Boolean).length === 1 && nodes[states.indexOf(true)]
  })

/** Instances of the service `vault` with this tag that are passing. */
const registered = async (tag: string): Promise<string[]> => {
  const rows = await client.get<{ Service: { Address: string } }[]>(
    `/v1/health/service/vault?passing&tag=${tag}`,
  )
  return rows.map(({ Service }) => Service.Address)
}

beforeAll(async () => {
  await cluster.start(client)
  const agent = `address = "${client.host}:8500"`
  for (const node of nodes) {
    const config = `
      storage "consul" { ${agent} session_ttl = "60s" }
      service_registration "consul" { ${agent} }
      listener "tcp" { address = "${node}:8200" cluster_address = "${node}:8201" tls_disable = true }
      api_addr = "http://${node}:8200"
      cluster_addr = "https://${node}:8201"
      disable_mlock = true`
    const vault = new Program('vault', ['server', `-config=${folder.write(`${node}.hcl`, config)}`])
    running.push(vault)
    await vault.ready(() => ask(node, 'GET', 'sys/init'))
  }
  const secrets = { secret_shares: 1, secret_threshold: 1 }
  const { keys, root_token } = await ask<{ keys: string[]; root_token: string }>(
    nodes[0] as string,
    'PUT',
    'sys/init',
    secrets,
  )
  token = root_token
  for (const node of nodes) await ask(node, 'PUT', 'sys/unseal', { key: keys[0] })
})
afterAll(async () => {
  await Promise.all(running.map((vault) => vault.stop()))
  await cluster.stop()
  folder.remove()
})

test('one node is active and registered, and no write is lost when the leader of the registry is killed', async () => {
  onTestFailed(() => console.log(cluster.output(), ...running.map(({ output }) => output)))
  const first = await active()
  await ask(first, 'POST', 'sys/mounts/kv', { type: 'kv' })
  expect(await eventually('the active node is registered', async () => (await registered('active'))[0])).toBe(
    first,
  )
  const dns = new DnsClient(client.host)
  await eventually('DNS has it', async () => {
    const { answers } = await dns.ask({ name: 'active.vault.service.consul', type: 'A' })
    return answers.map(({ data }) => data).join() === first
  })

  const leader = await cluster.leader()
  for (let number = 0; number < 40; number++) {
    if (number === 10) void leader.kill()
    await ask(first, 'POST', `kv/${number}`, { number })
  }
  expect(await active()).toBe(first)
  const { data } = await ask<{ data: { keys: string[] } }>(first, 'GET', 'kv?list=true')
  expect(data.keys).toHaveLength(40)
})

test('the other node takes over when the active one steps down, with all secrets', async () => {
  onTestFailed(() => console.log(cluster.output(), ...running.map(({ output }) => output)))
  const first = await active()
  await ask(first, 'PUT', 'sys/step-down')
  const second = await eventually('the other one is active', async () => {
    const now = await active()
    return now !== first && now
  })
  // Each node registers its own role, in no order.
  await eventually(
    'both are registered in their new roles',
    async () => `${await registered('active')} ${await registered('standby')}` === `${second} ${first}`,
  )
  expect(await ask(second, 'GET', 'kv/7')).toMatchObject({ data: { number: 7 } })
})
