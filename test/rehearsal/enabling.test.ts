/** The guides to enabling encryption and ACLs, under traffic. Nothing fails unless the guide says so, and nothing denied ever passes. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe } from 'vitest'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import {
  configureAutoEncrypt,
  createPolicies,
  trustAgents,
  useLocalToken,
  forbidWrites,
  installCertificate,
  issueTokens,
  newGossipKey,
  type Token,
} from './credentials.ts'
import { Federation } from './federation.ts'
import { Mesh } from './mesh.ts'
import { stepsOn } from './steps.ts'

let bed: Federation
let mesh: Mesh
let authority: OpensslAuthority
const firstKey = newGossipKey()
const step = stepsOn(() => bed)
const file = (name: string): string => join(bed.folder, name)

describe.skipIf(!findProgram('envoy'))('a federation under traffic', () => {
  beforeAll(async () => {
    bed = new Federation(await claimNet())
    mesh = new Mesh(bed)
    authority = new OpensslAuthority(file('first-ca'), 'First CA')
  })
  afterAll(() => Promise.all([mesh.stop(), bed.stop()]))

  step('starts without any security', async () => {
    await bed.start()
    await mesh.start()
    await mesh.expectDefault('allow')
    await bed.startTraffic('gateway')
  })

  step('enables gossip encryption', async () => {
    await bed.restart({
      encrypt: firstKey,
      encrypt_verify_incoming: false,
      encrypt_verify_outgoing: false,
    })
    await bed.restart({ encrypt_verify_outgoing: undefined })
    await bed.restart({ encrypt_verify_incoming: undefined })
  })

  step('enables certificates between agents', async () => {
    writeFileSync(file('ca.pem'), authority.pem)
    await bed.reload((host, site) => ({
      tls: { defaults: { ca_file: file('ca.pem'), ...installCertificate(authority, host, site) } },
    }))
    await bed.reload({ tls: { internal_rpc: { verify_outgoing: true } } })
    await bed.reload({ tls: { internal_rpc: { verify_incoming: true, verify_server_hostname: true } } })
  })

  step('enables TLS for Envoy, in the secondary with auto_encrypt', async () => {
    configureAutoEncrypt(bed)
    await bed.restart({ ports: { grpc_tls: 8503 } })
    mesh.caFileOf = await trustAgents(bed)
  })

  step('starts trial mode, and hands out tokens', async () => {
    await bed.restart({
      acl: { enabled: true, trial: true, default_policy: 'deny', enable_token_persistence: true },
    })
    bed.token = (JSON.parse(await bed.primary.client.cli('acl bootstrap -format=json')) as Token).SecretID
    for (const { client } of bed.sites)
      bed.probes.forbid(`bootstrap at ${client.name}`, () =>
        client.ask('PUT /v1/acl/bootstrap', undefined, ''),
      )
    await bed.expectReplication('without-token')
    await createPolicies(bed)
    mesh.tokens = await issueTokens(bed)
    await mesh.deploy()
  })

  step('enforces the policies', async () => {
    bed.probes.stop(/without an intention/)
    await bed.restart({ acl: { trial: undefined } })
    await mesh.expectDefault('deny')
  })

  step('returns to trial mode and back, while the mesh keeps denying', async () => {
    await bed.restart({ acl: { trial: true } })
    await bed.restart({ acl: { trial: undefined } })
    forbidWrites(bed)
  })

  step('enables token replication', async () => {
    await bed.restart({ acl: { enable_token_replication: true } }, [bed.secondary])
    await useLocalToken(bed)
  })
})
