/** The certificates and tokens that the guides have an operator hand out. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { anonymousAccessorId } from '../../src/base/failure.ts'
import type { OpensslAuthority } from '../support/openssl.ts'
import type { Federation, Site } from './federation.ts'
import type { Host, Settings } from './host.ts'

export interface Token {
  readonly AccessorID: string
  readonly SecretID: string
}

export const newGossipKey = (): string => randomBytes(32).toString('base64')

/** Replaces the host's files, and returns the settings for them. */
export function installCertificate(authority: OpensslAuthority, host: Host, site: Site): Settings {
  const names = `DNS:${host === site.client ? 'client' : 'server'}.${site.name}.consul,IP:${host.host}`
  const { cert, key } = authority.issue(host.name, { names, days: 300 })
  const files = { cert_file: join(host.folder, 'cert.pem'), key_file: join(host.folder, 'key.pem') }
  copyFileSync(cert, files.cert_file)
  copyFileSync(key, files.key_file)
  return files
}

const policies = {
  replication: 'acl = "write" operator = "write"',
  discovery: 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  writer: 'key_prefix "app/" { policy = "write" }',
  'no-secrets': 'key "app/secret" { policy = "deny" }',
}
export const writerPolicies = [{ Name: 'writer' }, { Name: 'no-secrets' }]

/** Also allows anonymous DNS lookups. */
export async function createPolicies({
  primary: {
    servers: [server],
  },
}: Federation): Promise<void> {
  for (const [Name, Rules] of Object.entries(policies))
    await server.ask('PUT /v1/acl/policy', { Name, Rules })
  await server.ask(`PUT /v1/acl/token/${anonymousAccessorId}`, { Policies: [{ Name: 'discovery' }] })
}

/** Gives new tokens to the agents, the replication and the writer. Returns those for the proxies. */
export async function issueTokens(federation: Federation): Promise<Record<string, string>> {
  const { primary, secondary, sites } = federation
  const create = async (grants: object): Promise<string> =>
    (await primary.servers[0].ask<Token>('PUT /v1/acl/token', grants)).SecretID
  const replication = await create({ Policies: [{ Name: 'replication' }] })
  for (const server of secondary.servers)
    await server.ask('PUT /v1/agent/token/replication', { Token: replication })
  for (const { hosts, name: Datacenter } of sites)
    for (const host of hosts)
      await host.ask('PUT /v1/agent/token/agent', {
        Token: await create({ NodeIdentities: [{ NodeName: host.name, Datacenter }] }),
      })
  federation.writerToken = await create({ Policies: writerPolicies })
  const identity = (...names: string[]): Promise<string> =>
    create({ ServiceIdentities: names.map((ServiceName) => ({ ServiceName })) })
  return {
    web: await identity('web'),
    db: await identity('db'),
    gateway: await identity('gateway'),
    exit: await identity('exit', 'bank'),
  }
}

export function forbidWrites(federation: Federation): void {
  for (const { client } of federation.sites) {
    federation.probes.forbid(`denied write at ${client.name}`, () =>
      client.ask('PUT /v1/kv/app/secret', {}, federation.writerToken),
    )
    federation.probes.forbid(`denied anonymous write at ${client.name}`, () =>
      client.ask('PUT /v1/kv/app/other', {}, ''),
    )
  }
}

export async function useLocalToken(bed: Federation): Promise<void> {
  const { client } = bed.secondary
  const { SecretID } = await client.ask<Token>('PUT /v1/acl/token', {
    Local: true,
    Policies: writerPolicies,
  })
  bed.probes.require('write to dc2 with a local token at dc2-client', () =>
    client.ask('PUT /v1/kv/app/local', {}, SecretID),
  )
  bed.probes.forbid('denied write with a local token', () =>
    client.ask('PUT /v1/kv/app/secret', {}, SecretID),
  )
}

export async function handshake({ host }: Host, ca: string): Promise<void> {
  const socket = connect({ host, port: 8503, ca, ALPNProtocols: ['h2'] })
  await once(socket, 'secureConnect').finally(() => socket.destroy())
}

export function configureAutoEncrypt({ secondary }: Federation): void {
  for (const server of secondary.servers) server.configure({ auto_encrypt: { allow_tls: true } })
  secondary.client.configure({
    auto_encrypt: { tls: true, ip_san: [secondary.client.host] },
    tls: { defaults: { cert_file: undefined, key_file: undefined }, grpc: { use_auto_cert: true } },
  })
}

/** Saves the CA of `auto_encrypt`, which must stay valid from now on. Returns the CA file for each datacenter's proxies. */
export async function trustAgents(bed: Federation): Promise<(site: Site) => string> {
  const { primary, secondary, folder } = bed
  const roots = await secondary.servers[0].ask<string>('GET /v1/connect/ca/roots?pem=true')
  writeFileSync(join(folder, 'clients-ca.pem'), roots)
  bed.probes.require('handshake at dc2-client', () => handshake(secondary.client, roots))
  return (site) => join(folder, site === primary ? 'ca.pem' : 'clients-ca.pem')
}
