/** "Move a federation" in docs/reference/moving-from-consul.md, with real Consul. `CONSUL=FILE` chooses another release. */
import { randomUUID } from 'node:crypto'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect } from 'vitest'
import { proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import {
  createPolicies,
  forbidWrites,
  issueTokens,
  newGossipKey,
  writerPolicies,
  type Token,
} from './credentials.ts'
import { Federation, type Site } from './federation.ts'
import { stepsOn } from './steps.ts'

const consul = process.env['CONSUL'] ?? findProgram('consul') ?? ''

describe.skipIf(!consul).each([true, false])(
  'a Consul federation with token replication %s',
  (isReplicated) => {
    let bed: Federation
    let rootId: string
    const step = stepsOn(() => bed)
    const snapshotOf = ({ name }: Site): string => join(bed.folder, `${name}.snap`)
    const rootIdOf = async ({ servers }: Site): Promise<string> =>
      (await servers[0].ask<{ ActiveRootID: string }>('GET /v1/connect/ca/roots')).ActiveRootID
    beforeAll(async () => void (bed = new Federation(await claimNet())))
    afterAll(() => bed.stop())

    step('runs with ACLs and a mesh CA', async () => {
      bed.token = randomUUID()
      const acl = {
        enabled: true,
        default_policy: 'deny',
        enable_token_persistence: true,
        enable_token_replication: isReplicated,
      }
      bed.configure({
        acl,
        encrypt: newGossipKey(),
        connect: { enabled: true },
        disable_update_check: true,
        leave_on_terminate: false,
        // On a busy machine, replacing an agent outlasts the default suspicion timeout.
        gossip_lan: { suspicion_mult: 30 },
      })
      bed.configure({ acl: { tokens: { master: bed.token } } }, [bed.primary])
      for (const host of bed.hosts) host.program = consul
      // A secondary that starts beside its primary changes leaders, and can stay in Consul's legacy ACL mode.
      await bed.startSite(bed.primary)
      for (const server of bed.primary.servers)
        await eventually('Consul accepts policies', () => server.ask('GET /v1/acl/policies?stale'))
      await bed.startSite(bed.secondary)
      await createPolicies(bed)
      await eventually('the agents have tokens', () => issueTokens(bed))
      for (const host of bed.hosts)
        await eventually('Consul has left its legacy ACL mode', () => host.ask('GET /v1/acl/policies?stale'))
      for (const { client, name } of bed.sites) {
        await client.ask('PUT /v1/agent/service/register', { Name: 'shop' })
        await eventually('Consul keeps its leader', () => client.ask('PUT /v1/kv/app/home', { name }))
      }
      await bed.startTraffic('shop')
      forbidWrites(bed)
      rootId = await eventually('the secondary has the root', () => rootIdOf(bed.secondary))
      if (!isReplicated) return
      const { client } = bed.secondary
      const { SecretID } = await eventually('the policies are replicated', () =>
        client.ask<Token>('PUT /v1/acl/token', { Local: true, Policies: writerPolicies }),
      )
      bed.probes.require('local token at dc2-client', () => client.ask('PUT /v1/kv/app/local', {}, SecretID))
    })

    step('has a blocker in both datacenters', async () => {
      for (const { client } of bed.sites)
        await expect(client.cli(`migrate http://${client.host}:8500`)).rejects.toThrow(
          /exit code 2.*primary datacenter, dc1.*Move a federation/s,
        )
    })

    step('replaces all servers in one outage', () =>
      bed.probes.excusing(/./, async () => {
        for (const site of [bed.secondary, bed.primary])
          for (const [at, server] of (await bed.leaderLast(site)).entries()) {
            if (at === 2) await server.cli('snapshot save -stale', snapshotOf(site))
            await server.kill('SIGTERM')
          }
        for (const site of bed.sites) {
          for (const server of site.servers) {
            const folder = join(server.folder, 'new')
            mkdirSync(folder)
            for (const name of ['node-id', 'acl-tokens.json'])
              copyFileSync(join(server.folder, 'data', name), join(folder, name))
            server.configure({
              data_dir: folder,
              accept_consul_agents: true,
              bootstrap_snapshot: snapshotOf(site),
            })
            server.program = proconsul
          }
          await Promise.all(site.servers.map((server) => server.start()))
          await bed.ready(site)
        }
      }),
    )

    step('replaces the client agents, and has its data and its CA', async () => {
      for (const site of bed.sites) {
        const { client, name } = site
        await bed.probes.excusing(new RegExp(`at ${client.name}`), async () => {
          await client.kill('SIGTERM')
          client.program = proconsul
          await client.start()
        })
        expect(await client.cli('kv get app/home')).toContain(name)
        expect(await rootIdOf(site)).toBe(rootId)
        await client.ask('GET /v1/agent/connect/ca/leaf/shop')
      }
    })

    step('replicates again, and rejects a deleted token', async () => {
      const { primary, secondary, writerToken } = bed
      bed.probes.stop(/^write/)
      await primary.client.ask('PUT /v1/acl/policy', { Name: 'later' })
      await eventually('the policy is replicated', () =>
        secondary.client.ask('GET /v1/acl/policy/name/later'),
      )
      const { AccessorID } = await primary.client.ask<Token>('GET /v1/acl/token/self', undefined, writerToken)
      await primary.client.ask(`DELETE /v1/acl/token/${AccessorID}`)
      await eventually('the token is rejected', async () => {
        await expect(secondary.client.ask('PUT /v1/kv/app/time', {}, writerToken)).rejects.toThrow(
          'ACL not found',
        )
        return true
      })
    })
  },
)
