/** Protection against mass failure, as programs beside a client agent see it, while the leader is killed. */
import { expect } from 'vitest'
import { Client } from '../../../sdk/src/index.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { DnsClient } from '../../support/dns-client.ts'
import { eventually } from '../../support/eventually.ts'
import { agent, cluster, type Election } from './scene.ts'

const ids = ['1', '2', '3']

async function register(id: string, duration: string, Status: string): Promise<void> {
  const Meta = { 'protect-threshold': '0.5', 'protect-duration': duration }
  const Check = { TTL: '1h', Status }
  await agent.put('/v1/agent/service/register', {
    ID: id,
    Name: 'store',
    Address: `10.0.0.${id}`,
    Meta,
    Check,
  })
}

/** Waits until HTTP, the copy and DNS of the client agent, and DNS of a server, have these instances. */
async function expectInUse(
  server: AgentProcess,
  expected: readonly string[],
  header: string | null,
): Promise<void> {
  await eventually(`instances ${expected.join()} are in use`, async () => {
    for (const mode of ['', '&stale', '&cached']) {
      const reply = await fetch(`http://${agent.host}:8500/v1/health/service/store?passing${mode}`)
      const rows = (await reply.json()) as { Service: { ID: string } }[]
      expect(rows.map(({ Service }) => Service.ID)).toEqual(expected)
      expect(reply.headers.get('X-Proconsul-Protected')).toBe(header)
    }
    for (const { host } of [agent, server]) {
      const { answers } = await new DnsClient(host).ask({ name: 'store.service.consul', type: 'A' })
      expect(answers.map(({ data }) => data).toSorted()).toEqual(expected.map((id) => `10.0.0.${id}`))
    }
    return true
  })
}

export async function prepare(): Promise<void> {
  const leader = await cluster.leader()
  for (const id of ids) await register(id, '1h', 'passing')
  await expectInUse(leader, ids, null)
  // The leader commits the policy a moment after the first registration.
  await eventually('all instances have failed under protection', async () => {
    for (const id of ids) await agent.put(`/v1/agent/check/pass/service:${id}`)
    for (const id of ids) await agent.put(`/v1/agent/check/fail/service:${id}`)
    const rows = await agent.get<{ Protected?: true }[]>('/v1/health/service/store')
    return rows.every(({ Protected }) => Protected) || undefined
  })
  await eventually(
    'the leader logs the start',
    () => leader.output.includes('protection started') || undefined,
  )
  await expectInUse(leader, ids, 'true')
  const found = await new Client({ address: `http://${agent.host}:8500` }).findService('store')
  expect(found).toMatchObject(ids.map((id) => ({ id, status: 'critical', isProtected: true })))
}

export async function expectEnd({ successor, follower }: Election): Promise<void> {
  await agent.put('/v1/agent/service/maintenance/1?enable=true')
  await expectInUse(follower, ['2', '3'], 'true')

  for (const id of ids) await register(id, '1s', 'critical')
  await expectInUse(follower, [], null)
  await eventually(
    'the leader logs the end',
    () => successor.output.includes('protection expired') || undefined,
  )
}
