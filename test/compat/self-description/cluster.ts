/** Three servers and a client of either product, and what they say about themselves while the servers die. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Folder, Program } from '../../interop/program.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import type { Product } from '../agents.ts'
import { alertValues, fieldTypes, metricTypes } from './facts.ts'

/** Facts by place, such as `1 dead, leader`. */
export type Descriptions = Map<string, string[]>

const settings = {
  disable_update_check: true,
  retry_interval: '1s',
  performance: { raft_multiplier: 5 },
  autopilot: { last_contact_threshold: '1s' },
  telemetry: { prometheus_retention_time: '10m', disable_hostname: true },
}

async function ask(host: string, path: string, body?: object): Promise<string> {
  const reply = await fetch(
    `http://${host}:8500/v1/${path}`,
    body && { method: 'PUT', body: JSON.stringify(body) },
  )
  if (!reply.ok) throw new Error(`${path}: ${await reply.text()}`)
  return reply.text()
}

async function factsAt(host: string, { withTypes }: { withTypes: boolean }): Promise<string[]> {
  const self: unknown = JSON.parse(await ask(host, 'agent/self'))
  const metrics = await ask(host, 'agent/metrics?format=prometheus')
  if (!withTypes) return alertValues(self, metrics)
  const machine: unknown = JSON.parse(await ask(host, 'agent/host'))
  return [
    ...alertValues(self, metrics),
    ...fieldTypes('self', self),
    ...fieldTypes('host', machine),
    ...metricTypes(metrics),
  ]
}

/** Calls `look` for a healthy cluster, after the death of a follower, and after that of the leader too. */
export async function whileServersDie(
  product: Product,
  look: (describe: () => Promise<Descriptions>) => Promise<unknown>,
): Promise<void> {
  const [net, folder] = [await claimNet(), new Folder()]
  const [servers, client] = [new Set([1, 2, 3].map((at) => `${net}.${at}`)), `${net}.4`]
  const file = folder.write('agent.json', JSON.stringify({ ...settings, retry_join: [`${net}.1`] }))
  const start = (host: string, at: number): [string, Program] => {
    const role = host === client ? [] : ['-server', '-bootstrap-expect=3']
    const place = [`-node=n${at}`, `-bind=${host}`, `-client=${host}`, `-data-dir=${join(folder.path, host)}`]
    return [host, new Program(product, ['agent', `-config-file=${file}`, ...role, ...place])]
  }
  const agents = new Map([...servers, client].map(start))
  const roles = async (): Promise<Record<string, string>> => {
    if (servers.size === 1) return { follower: [...servers].join(), client }
    // A write also creates the metrics of a new leader.
    await ask(client, 'kv/key', {})
    const [leader = ''] = String(JSON.parse(await ask(client, 'status/leader'))).split(':')
    if (!servers.has(leader)) throw new Error('there is no leader')
    return { leader, follower: [...servers].find((host) => host !== leader) ?? '', client }
  }
  const describe = async (): Promise<Descriptions> => {
    const [descriptions, dead] = [new Map<string, string[]>(), 3 - servers.size]
    for (const [role, host] of Object.entries(await roles()))
      descriptions.set(`${dead} dead, ${role}`, await factsAt(host, { withTypes: dead === 0 }))
    return descriptions
  }
  try {
    await look(describe)
    for (const role of ['follower', 'leader']) {
      const host = (await eventually('there is a leader', roles))[role] ?? ''
      servers.delete(host)
      await agents.get(host)?.stop()
      await look(describe)
    }
  } finally {
    await Promise.all([...agents.values()].map((agent) => agent.stop()))
    folder.remove()
  }
}

/** Consul refreshes its gauges on timers, and no event tells that they have settled. */
const settledMs = 60_000

export async function recordSelfDescription(): Promise<Descriptions> {
  const all: Descriptions = new Map()
  await whileServersDie('consul', async (describe) => {
    await sleep(settledMs)
    for (const [place, facts] of await describe()) all.set(place, facts)
  })
  return all
}
