/** The configuration that both products get: mutual TLS, a gossip key, and ACLs that deny by default. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { OpensslAuthority, type Pair } from '../../test/support/openssl.ts'
import { identityOf } from '../identity.ts'
import { consulLike, type Product } from '../products.ts'

const management = '11111111-2222-3333-4444-555555555555'
const serviceCount = 10

export const serviceOf = (number: number): string => `service-${number % serviceCount}`
export const instancesOf = (number: number): readonly string[] =>
  [0, 1, 2].map((at) => serviceOf(number + at))
export const tokenOf = (number: number): string => identityOf(number).id

const serverSettings = {
  rpc: { enable_streaming: true },
  ports: { grpc_tls: -1 },
}

/** Consul then serves blocking queries and DNS from streams, as Proconsul always does. */
const hostSettings = (number: number): object => ({
  use_streaming_backend: true,
  dns_config: { use_cache: true },
  services: instancesOf(number).map((name) => ({
    name,
    port: 8080,
    tags: ['v1'],
    check: { ttl: '24h', status: 'passing' },
  })),
})

function commonSettings(authority: string, { cert, key }: Pair, tokens: object): object {
  const verify = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
  return {
    encrypt: Buffer.alloc(32, 1).toString('base64'),
    // Starting agents keep both cores busy, which must not cause elections.
    performance: { raft_multiplier: 5 },
    tls: { internal_rpc: { ca_file: authority, cert_file: cert, key_file: key, ...verify } },
    acl: { enabled: true, default_policy: 'deny', tokens },
  }
}

/** Host 0 is the fourth agent of its cluster. */
export function securedProduct(name: string, program: string): Product {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const authority = new OpensslAuthority(folder)
  const issue = (role: string): Pair => authority.issue(role, { names: `DNS:${role}.dc1.consul` })
  const [server, client] = [issue('server'), issue('client')]
  const settingsOf = (number: number): object => {
    const token = number < 0 ? management : tokenOf(number)
    const tokens = { agent: token, default: token }
    return number < 0
      ? {
          ...commonSettings(authority.file, server, { ...tokens, initial_management: token }),
          ...serverSettings,
        }
      : { ...commonSettings(authority.file, client, tokens), ...hostSettings(number) }
  }
  const product = consulLike(name, program)
  return {
    ...product,
    args(place) {
      const file = `${place.dataDir}.json`
      writeFileSync(file, JSON.stringify(settingsOf(place.number - 4)))
      const joining = place.hosts.slice(1, 3).map((host) => `-retry-join=${host}`)
      return [...product.args(place), `-config-file=${file}`, ...joining]
    },
  }
}
