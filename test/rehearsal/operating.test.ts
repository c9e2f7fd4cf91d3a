/** The guides to upgrades, rotations and recovery, under traffic. Nothing fails unless the guide says so, and nothing denied ever passes. */
import { randomUUID } from 'node:crypto'
import { copyFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect } from 'vitest'
import { anonymousAccessorId } from '../../src/base/failure.ts'
import { newestLevel } from '../../src/domain/format-level.ts'
import { proconsul } from '../support/agent-process.ts'
import { lastRelease, lastReleaseLevel, oldRelease } from '../support/old-release.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import {
  configureAutoEncrypt,
  createPolicies,
  handshake,
  trustAgents,
  useLocalToken,
  forbidWrites,
  installCertificate,
  issueTokens,
  newGossipKey,
  writerPolicies,
  type Token,
} from './credentials.ts'
import { Federation, type Site } from './federation.ts'
import type { Host } from './host.ts'
import { Mesh } from './mesh.ts'
import { stepsOn } from './steps.ts'

let bed: Federation
let mesh: Mesh
let authority: OpensslAuthority
const firstKey = newGossipKey()
const step = stepsOn(() => bed)
const file = (name: string): string => join(bed.folder, name)

const isRevokedAt = (host: Host, secret: string): Promise<boolean> =>
  host.ask('PUT /v1/kv/app/revoked', {}, secret).then(
    () => false,
    (error: Error) => error.message.includes('403 ACL not found'),
  )

async function configureCa({ client }: Site, changes: object, ...flags: string[]): Promise<void> {
  const old = JSON.parse(await client.cli('connect ca get-config')) as { Config: object }
  writeFileSync(file('ca.json'), JSON.stringify({ ...old, Config: { ...old.Config, ...changes } }))
  await client.cli('connect ca set-config', `-config-file=${file('ca.json')}`, ...flags)
}

describe.skipIf(!findProgram('envoy'))('a federation under traffic', () => {
  beforeAll(async () => {
    bed = new Federation(await claimNet())
    mesh = new Mesh(bed)
    authority = new OpensslAuthority(file('first-ca'), 'First CA')
  })
  afterAll(() => Promise.all([mesh.stop(), bed.stop()]))

  step('starts on the last release', async () => {
    writeFileSync(file('ca.pem'), authority.pem)
    bed.token = randomUUID()
    bed.configure((host, site) => ({
      encrypt: firstKey,
      ports: { grpc_tls: 8503 },
      acl: {
        enabled: true,
        default_policy: 'deny',
        enable_token_persistence: true,
        enable_token_replication: true,
      },
      tls: {
        defaults: { ca_file: file('ca.pem'), ...installCertificate(authority, host, site) },
        internal_rpc: { verify_incoming: true, verify_server_hostname: true },
      },
    }))
    configureAutoEncrypt(bed)
    // A cluster that starts in trial mode denies mesh calls, and the upgrade must not allow them.
    bed.configure({ acl: { trial: true, tokens: { initial_management: bed.token } } }, [bed.primary])
    for (const host of bed.hosts) host.program = oldRelease(lastRelease)
    await bed.start()
    await createPolicies(bed)
    mesh.tokens = await eventually('the secondary reaches the primary', () => issueTokens(bed))
    mesh.caFileOf = await trustAgents(bed)
    await mesh.start()
    await mesh.expectDefault('deny')
    await bed.startTraffic('gateway')
    await eventually('the policies are replicated', () => useLocalToken(bed).then(() => true))
    forbidWrites(bed)
    bed.probes.stop(/^denied .* at dc1/)
  })

  step('upgrades every agent', async () => {
    for (const host of bed.hosts) host.program = proconsul
    await bed.restart((host, { client }) => (host === client ? {} : { format_level: lastReleaseLevel }))
  })

  step('ends the hold of the format level', async () => {
    await bed.reload({ format_level: undefined })
    for (const { servers } of bed.sites)
      await eventually('the level has risen', async () =>
        (await servers[0].cli('info')).includes(`format_level = ${newestLevel}`),
      )
  })

  step('ends trial mode in the primary', async () => {
    await bed.restart({ acl: { trial: undefined, tokens: undefined } }, [bed.primary])
    forbidWrites(bed)
  })

  step('rotates the gossip key', async () => {
    const encrypt = newGossipKey()
    for (const flag of [`-install=${encrypt}`, `-use=${encrypt}`, `-remove=${firstKey}`])
      await eventually('all agents respond', () => bed.secondary.client.cli(`keyring ${flag}`))
    bed.configure({ encrypt })
  })

  step("replaces the agents' certificates and their CA", async () => {
    const next = new OpensslAuthority(file('second-ca'), 'Second CA')
    writeFileSync(file('ca.pem'), authority.pem + next.pem)
    await bed.reload()
    await mesh.deploy()
    for (const site of bed.sites) for (const host of site.hosts) installCertificate(next, host, site)
    await bed.reload()
    writeFileSync(file('ca.pem'), next.pem)
    await bed.reload()
    await handshake(bed.primary.client, next.pem)
  })

  step('replaces every global token', async () => {
    const [{ client }, revoked] = [bed.secondary, bed.writerToken]
    const old = await bed.primary.client.ask<Token[]>('GET /v1/acl/tokens')
    const own = await client.ask<Token>('GET /v1/acl/token/self')
    bed.token = (
      JSON.parse(await client.cli(`acl token clone -format=json -accessor-id=${own.AccessorID}`)) as Token
    ).SecretID
    mesh.tokens = await issueTokens(bed)
    await mesh.deploy()
    for (const { AccessorID } of old)
      if (AccessorID !== anonymousAccessorId) await client.ask(`DELETE /v1/acl/token/${AccessorID}`)
    await eventually('the deletion is replicated', () => isRevokedAt(client, revoked))
    bed.probes.forbid('revoked token', () => client.ask('PUT /v1/kv/app/revoked', {}, revoked))
    await bed.expectReplication('new-token')
  })

  step("rotates the mesh's root", () =>
    mesh.renewing(() => configureCa(bed.primary, { PrivateKeyBits: 384 })),
  )

  step("renews the terminating gateways' certificate", async () => {
    for (const [name, replace] of Object.entries({ moved: renameSync, overwritten: copyFileSync })) {
      const pair = mesh.bankAuthority.issue(name, { days: 300 })
      for (const part of ['key', 'cert'] as const) replace(pair[part], mesh.gatewayFiles[part])
      for (const site of bed.sites)
        await eventually(
          `the bank sees the ${name} file`,
          async () => (await mesh.call(site, 'web to bank')) === name,
        )
    }
  })

  step('restores the primary after a policy was deleted by mistake', async () => {
    const { client } = bed.primary
    await client.cli('snapshot save', file('primary.snap'))
    await bed.probes.excusing(/^write/, async () => {
      await client.cli('acl policy delete -name=writer')
      await eventually('the mistake is replicated', async () => {
        const policies = await bed.secondary.client.ask<{ Name: string }[]>('GET /v1/acl/policies')
        return policies.every(({ Name }) => Name !== 'writer')
      })
      await client.cli('snapshot restore', file('primary.snap'))
    })
  })

  step('restores the secondary, which drops a revoked token again', async () => {
    const { client } = bed.secondary
    const { AccessorID, SecretID } = await client.ask<Token>('PUT /v1/acl/token', {
      Policies: writerPolicies,
    })
    await eventually('the token is replicated', () => client.ask(`GET /v1/acl/token/${AccessorID}`))
    await client.cli('snapshot save', file('secondary.snap'))
    await client.ask(`DELETE /v1/acl/token/${AccessorID}`)
    await eventually('the deletion is replicated', () => isRevokedAt(client, SecretID))
    await client.cli('snapshot restore', file('secondary.snap'))
    await eventually(
      'it is deleted before a blocking query would end',
      () => isRevokedAt(client, SecretID),
      30_000,
    )
  })

  for (const role of ['secondary', 'primary'] as const)
    step(`rebuilds the ${role} from a backup`, async () => {
      const { name, servers, client } = bed[role]
      await client.cli('snapshot save', file(`${name}.snap`))
      await bed.probes.excusing(new RegExp(`^write.*${name}|^lookup at ${name}-s`), async () => {
        await Promise.all(servers.map((server) => server.kill()))
        for (const server of servers)
          server.configure({
            data_dir: join(server.folder, 'rebuilt'),
            bootstrap_snapshot: file(`${name}.snap`),
          })
        await Promise.all(servers.map((server) => server.start()))
        await bed.ready(bed[role])
      })
      await issueTokens(bed)
      await bed.expectReplication(`rebuilt-${role}`)
    })

  step('promotes the secondary', async () => {
    const { primary, secondary, probes } = bed
    const lacksRoot = async (): Promise<boolean> =>
      (await secondary.servers[0].cli('info')).includes('former primary')
    probes.stop(/dc1|remote/)
    await Promise.all(primary.hosts.map((host) => host.kill()))
    for (const { name } of primary.servers)
      await secondary.servers[0].cli(`force-leave -wan -prune ${name}.dc1`)
    await bed.restart({ primary_datacenter: 'dc2', retry_join_wan: undefined }, [secondary])
    await expect(secondary.client.cli('acl bootstrap')).rejects.toThrow('no longer allowed')
    await configureCa(secondary, { LeafCertTTL: '96h' })
    await eventually('a condition asks for a new root', lacksRoot)
    await probes.excusing(/^call/, () =>
      mesh.renewing(() => configureCa(secondary, {}, '-force-without-cross-signing'), [secondary]),
    )
    await eventually('the condition ends', async () => !(await lacksRoot()))
  })
})
