/** The configuration that both products get: mutual TLS, a gossip key, and ACLs that deny by default. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { OpensslAuthority, type Pair } from '../../test/support/openssl.ts'
import type { BenchCluster } from '../clusters.ts'
import { identityOf } from '../identity.ts'
import { consulLike, nodeNameOf, withServerSettings, type Product } from '../products.ts'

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

/** How a set-up differs from the secured one. */
export interface Variant {
  readonly withoutTls?: boolean
  readonly withoutAcls?: boolean
  /** The hosts' instances are in it. */
  readonly namespace?: string
  /** In HCL. */
  readonly serverSettings?: readonly string[]
}

function commonSettings(authority: string, { cert, key }: Pair, tokens: object, variant: Variant): object {
  const verify = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
  return {
    // Starting agents keep both cores busy, which must not cause elections.
    performance: { raft_multiplier: 5 },
    // Agents would derive certificates from the gossip key alone.
    ...(!variant.withoutTls && {
      encrypt: Buffer.alloc(32, 1).toString('base64'),
      tls: { internal_rpc: { ca_file: authority, cert_file: cert, key_file: key, ...verify } },
    }),
    ...(!variant.withoutAcls && { acl: { enabled: true, default_policy: 'deny', tokens } }),
  }
}

/** Host 0 is the fourth agent of its cluster. */
export function securedProduct(name: string, program: string, variant: Variant = {}): Product {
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
          ...commonSettings(authority.file, server, { ...tokens, initial_management: token }, variant),
          ...serverSettings,
        }
      : {
          ...commonSettings(authority.file, client, tokens, variant),
          ...hostSettings(number),
          default_namespace: variant.namespace,
        }
  }
  const product = withServerSettings(consulLike(name, program), variant.serverSettings ?? [])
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

/** Creates the namespace and the tokens that these hosts need. */
export async function prepare(
  cluster: BenchCluster,
  hosts: readonly { readonly number: number }[],
  { withoutAcls, namespace }: Variant = {},
): Promise<void> {
  const { api } = await cluster.leader()
  const create = async (kind: string, record: object): Promise<void> => {
    const { status, body } = await api.request('PUT', `/v1/${kind}`, { body: JSON.stringify(record) })
    if (status !== 200) throw new Error(`/v1/${kind} answered ${status}: ${body.toString()}`)
  }
  if (namespace) await create('namespace', { Name: namespace })
  if (withoutAcls) return
  const rules = 'node_prefix "" { policy = "read" } service_prefix "service-" { policy = "write" }'
  await create('acl/policy', {
    Name: 'hosts',
    Rules: namespace ? `namespace "${namespace}" { ${rules} }` : rules,
  })
  for (const { number } of hosts) {
    const NodeIdentities = [{ NodeName: nodeNameOf(cluster.product.name, 4 + number), Datacenter: 'dc1' }]
    await create('acl/token', { SecretID: tokenOf(number), Policies: [{ Name: 'hosts' }], NodeIdentities })
  }
}
