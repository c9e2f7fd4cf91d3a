/** The configuration that both products get: mutual TLS, a gossip key, and ACLs that deny by default. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ClusterKey, newClusterKey } from '../../src/features/enrolment/cluster-key.ts'
import { eventually } from '../../test/support/eventually.ts'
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

/** Consul then serves blocking queries from streams, as Proconsul always does. With its cache, that includes DNS. */
const hostSettings = (number: number, { namespace, withoutDnsCache }: Variant): object => ({
  use_streaming_backend: true,
  ...(!withoutDnsCache && { dns_config: { use_cache: true } }),
  default_namespace: namespace,
  services: instancesOf(number).map((name) => ({
    name,
    port: 8080,
    tags: ['v1'],
    check: { ttl: '24h', status: 'passing' },
  })),
})

/** How a set-up differs from the secured one. */
export interface Variant {
  /** Where hosts get their certificates, instead of from files. */
  readonly certificates?: 'auto-encrypt' | 'cluster-key'
  readonly withoutTls?: boolean
  readonly withoutAcls?: boolean
  /** Leaves `dns_config.use_cache` at its default. */
  readonly withoutDnsCache?: boolean
  /** The hosts' instances are in it. */
  readonly namespace?: string
  /** In HCL. */
  readonly serverSettings?: readonly string[]
}

const verify = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
const inviteFileBeside = (dataDir: string): string => join(dirname(dataDir), 'invite')

/** The settings that secure an agent. Servers have negative numbers. */
type Security = (number: number, dataDir: string) => object

function securityByHand(folder: string, { certificates, withoutTls, withoutAcls }: Variant): Security {
  const authority = new OpensslAuthority(folder)
  const issue = (role: string): Pair => authority.issue(role, { names: `DNS:${role}.dc1.consul` })
  const [server, client] = [issue('server'), issue('client')]
  const isAuto = certificates === 'auto-encrypt'
  return (number) => {
    const isServer = number < 0
    const { cert, key } = isServer ? server : client
    const own = isAuto && !isServer ? { verify_incoming: false } : { cert_file: cert, key_file: key }
    const token = isServer ? management : tokenOf(number)
    const tokens = { agent: token, default: token, ...(isServer && { initial_management: token }) }
    return {
      // Agents would derive certificates from the gossip key alone.
      ...(!withoutTls && {
        encrypt: Buffer.alloc(32, 1).toString('base64'),
        tls: { internal_rpc: { ca_file: authority.file, ...verify, ...own } },
      }),
      ...(isAuto && { auto_encrypt: { [isServer ? 'allow_tls' : 'tls']: true } }),
      ...(!withoutAcls && { acl: { enabled: true, default_policy: 'deny', tokens } }),
    }
  }
}

function securityByKey(folder: string): Security {
  const [file, key] = [join(folder, 'cluster.key'), newClusterKey()]
  writeFileSync(file, key)
  const operator = new ClusterKey(key).token('operator')
  return (number, dataDir) => ({
    ...(number < 0 ? { cluster_key_file: file } : { invite_file: inviteFileBeside(dataDir) }),
    acl: { tokens: { default: number < 0 ? operator : tokenOf(number) } },
  })
}

/** Host 0 is the fourth agent of its cluster. */
export function securedProduct(name: string, program: string, variant: Variant = {}): Product {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const security =
    variant.certificates === 'cluster-key' ? securityByKey(folder) : securityByHand(folder, variant)
  const settingsOf = (number: number, dataDir: string): object => ({
    // Starting agents keep both cores busy, which must not cause elections.
    performance: { raft_multiplier: 5 },
    ...security(number, dataDir),
    ...(number < 0 ? serverSettings : hostSettings(number, variant)),
  })
  const product = withServerSettings(consulLike(name, program), variant.serverSettings ?? [])
  return {
    ...product,
    args(place) {
      const file = `${place.dataDir}.json`
      writeFileSync(file, JSON.stringify(settingsOf(place.number - 4, place.dataDir)))
      const joining = place.hosts.slice(1, 3).map((host) => `-retry-join=${host}`)
      return [...product.args(place), `-config-file=${file}`, ...joining]
    },
  }
}

/** Creates the namespace, the tokens and the invitation that these hosts need. */
export async function prepare(
  cluster: BenchCluster,
  hosts: readonly { readonly number: number }[],
  { certificates, withoutAcls, namespace }: Variant = {},
): Promise<void> {
  const leader = await cluster.leader()
  const { api } = leader
  const create = async (kind: string, record: object): Promise<string> => {
    const { status, body } = await api.request('PUT', `/v1/${kind}`, { body: JSON.stringify(record) })
    if (status !== 200) throw new Error(`/v1/${kind} answered ${status}: ${body.toString()}`)
    return body.toString()
  }
  if (namespace) await create('namespace', { Name: namespace })
  if (withoutAcls) return
  const rules = 'node_prefix "" { policy = "read" } service_prefix "service-" { policy = "write" }'
  await create('acl/policy', {
    Name: 'services',
    Rules: namespace ? `namespace "${namespace}" { ${rules} }` : rules,
  })
  for (const { number } of hosts) {
    const NodeIdentities = [{ NodeName: nodeNameOf(cluster.product.name, 4 + number), Datacenter: 'dc1' }]
    await create('acl/token', { SecretID: tokenOf(number), Policies: [{ Name: 'services' }], NodeIdentities })
  }
  if (certificates !== 'cluster-key') return
  const invite = () => create('invitation', { Uses: hosts.length, Policies: ['services'] })
  const { Secret } = JSON.parse(await eventually('an invitation', invite)) as { readonly Secret: string }
  writeFileSync(inviteFileBeside(cluster.dataDir(leader)), Secret)
}
