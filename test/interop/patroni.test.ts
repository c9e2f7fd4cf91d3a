/** Patroni keeps its leader's lock in the registry and registers both databases as services. Needs root, to become another. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, outputOf, Program } from './program.ts'

const net = await claimNet()
const hosts = [`${net}.11`, `${net}.12`]
const clusterServices = `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${net}.8/29"] }`
let agent: AgentProcess
let folder: Folder
let running: Program[]

const asPostgres = ['--reuid=postgres', '--regid=postgres', '--init-groups']
const dataOf = (at: number): string => join(folder.path, `data-${at}`)

const configuration = (host: string, at: number): string => `
scope: orders
name: db-${at}
restapi: { listen: "${host}:8008", connect_address: "${host}:8008" }
consul: { host: "${agent.host}:8500", register_service: true }
bootstrap:
  dcs: { ttl: 60, loop_wait: 1, retry_timeout: 20 }
  initdb: [{ encoding: UTF8 }, { locale: C }, no-sync]
postgresql:
  listen: "${host}:5432"
  connect_address: "${host}:5432"
  data_dir: ${dataOf(at)}
  bin_dir: /usr/lib/postgresql/15/bin
  pgpass: ${join(folder.path, `pgpass-${at}`)}
  parameters: { unix_socket_directories: "", fsync: "off", shared_buffers: 16MB }
  pg_hba: ["host all all 127.0.0.0/8 trust", "host replication all 127.0.0.0/8 trust"]
  authentication: { superuser: { username: postgres }, replication: { username: copy } }
`

/** The address registered with this tag, once Patroni and the registry agree about who is what. */
async function roleIn(tag: string): Promise<string | undefined> {
  const rows = await agent.get<{ Service: { Address: string } }[]>(
    `/v1/health/service/orders?passing&tag=${tag}`,
  )
  return rows.length === 1 ? rows[0]?.Service.Address : undefined
}

const query = (host: string, sql: string): Promise<string> =>
  outputOf('psql', [
    '--no-psqlrc',
    '--tuples-only',
    '--no-align',
    `--host=${host}`,
    '--username=postgres',
    `--command=${sql}`,
  ])

async function dnsNames(tag: string, host: string): Promise<void> {
  await eventually(`DNS has ${host} as the ${tag}`, async () => {
    const { answers } = await new DnsClient(agent.host).ask({
      name: `${tag}.orders.service.consul`,
      type: 'A',
    })
    return answers.map(({ data }) => data).join() === host
  })
}

async function start(flags: readonly string[]): Promise<void> {
  agent = new AgentProcess(`${net}.1`, 's1', ['-dev', ...flags])
  folder = new Folder()
  running = []
  await agent.start()
  execFileSync('chown', ['postgres', folder.path])
  for (const [at, host] of hosts.entries()) {
    const file = folder.write(`patroni-${at}.yml`, configuration(host, at))
    const patroni = new Program('setpriv', [...asPostgres, 'patroni', file])
    running.push(patroni)
    await patroni.ready(async () => (await fetch(`http://${host}:8008/health`)).ok, 300_000)
  }
}

afterEach(async () => {
  for (const patroni of running) patroni.signal('SIGKILL')
  for (const at of hosts.keys()) {
    const stop = ['/usr/lib/postgresql/15/bin/pg_ctl', 'stop', '--mode=immediate', `--pgdata=${dataOf(at)}`]
    await outputOf('setpriv', [...asPostgres, ...stop])
  }
  await Promise.all(running.map(({ ended }) => ended))
  await agent.kill()
  folder.remove()
})

test.each([
  { owner: 'an agent', flags: [], nodes: ['s1', 's1'] },
  { owner: 'the cluster', flags: [clusterServices], nodes: hosts },
])('DNS follows a switchover of databases that belong to $owner', async ({ flags, nodes }) => {
  onTestFailed(() => console.log(agent.output, ...running.map(({ output }) => output)))
  await start(flags)
  const [first, second] = hosts as [string, string]
  expect(await eventually('the first leads', () => roleIn('primary'))).toBe(first)
  expect(await eventually('the second follows', () => roleIn('replica'))).toBe(second)
  await query(first, 'create table orders as select 7 as number')
  const copied = async (): Promise<boolean> => (await query(second, 'select number from orders')) === '7\n'
  await eventually('the second has the table', copied)
  await dnsNames('primary', first)
  expect(await agent.get('/v1/catalog/service/orders')).toMatchObject(nodes.map((Node) => ({ Node })))

  await eventually('the second leads', async () => {
    if ((await fetch(`http://${second}:8008/primary`)).ok) return true
    // It refuses while it is not ready, and reports a failure if the switchover takes longer than ten seconds.
    const body = JSON.stringify({ leader: 'db-0', candidate: 'db-1' })
    await fetch(`http://${first}:8008/switchover`, { method: 'POST', body })
    return false
  })
  await eventually('it still has the table', copied)
  await dnsNames('primary', second)
  await dnsNames('replica', first)
})
