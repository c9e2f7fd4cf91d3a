/** The kinds of datacenter that can be measured, and their tokens. */
import { findProgram } from '../../test/support/find-program.ts'
import type { BenchCluster } from '../clusters.ts'
import { identityOf } from '../identity.ts'
import { option } from '../option.ts'
import { consulLike, ours, withServerSettings, type Product } from '../products.ts'
import { homeOf, sharedToken, type Security } from './orders.ts'

export interface SetUp {
  readonly product: Product
  readonly security?: Security
}

export const [net, controlNet] = [72, 73]
export const receiverPort = 9093

/** With `--multiplier=5`, a busy machine causes fewer elections. */
export const timing = `-hcl=performance { raft_multiplier = ${option('multiplier', 1)} }`

const management = '11111111-2222-3333-4444-555555555555'
const key = Buffer.alloc(32, 1).toString('base64')
const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" default = "${management}" } }`
export const alertWatch = `watches = [{ type = "health_changes" name = "on-call" http_handler_config { path = "http://127.0.0.1:${receiverPort}/" } }]`
const namespaces = Array.from({ length: 10 }, (_, at) => `n${at}`)

/** Its agents join through all servers. */
function product(
  name: string,
  program: string,
  flags: readonly string[] = [],
  inside?: readonly string[],
): Product {
  const base = consulLike(name, program, [timing, ...flags], inside)
  const joining = (hosts: readonly string[]): string[] =>
    hosts.slice(1, 3).map((host) => `-retry-join=${host}`)
  return { ...base, args: (place) => [...base.args(place), ...joining(place.hosts)] }
}

const secured = (name: string, inside?: readonly string[]): Product =>
  withServerSettings(product(name, ours, [`-encrypt=${key}`, `-hcl=${acl}`], inside), [alertWatch])

const consul = findProgram('consul')

export const setUps: Readonly<Record<string, SetUp>> = {
  plain: { product: product('plain', ours) },
  namespaces: { product: product('ten namespaces', ours, [], namespaces) },
  secured: { product: secured('secured'), security: { key, tokens: 'shared', nodePrefix: 'app-' } },
  production: {
    product: secured('production', namespaces),
    security: { key, tokens: 'own', nodePrefix: '' },
  },
  'node-prefix': {
    product: secured('with a node prefix', namespaces),
    security: { key, tokens: 'own', nodePrefix: 'app-' },
  },
  ...(consul && { consul: { product: product('consul', consul) } }),
}

/** Creates the policies and tokens of this many hosts. */
export async function createTokens(
  cluster: BenchCluster,
  { tokens, nodePrefix }: Security,
  size: number,
): Promise<void> {
  const { api } = await cluster.client()
  const create = async (kind: 'policy' | 'token', record: object): Promise<void> => {
    const { status, body } = await api.request('PUT', `/v1/acl/${kind}`, { body: JSON.stringify(record) })
    if (status !== 200) throw new Error(`could not create a ${kind}: ${body.toString()}`)
  }
  const registers = 'service_prefix "service-" { policy = "write" }'
  if (tokens === 'shared') {
    const Rules = `node_prefix "${nodePrefix}" { policy = "write" } ${registers}`
    await create('policy', { Name: 'hosts', Rules })
    return create('token', { SecretID: sharedToken, Policies: [{ Name: 'hosts' }] })
  }
  const discovers = `node_prefix "${nodePrefix}" { policy = "read" } service_prefix "" { policy = "read" }`
  for (const Name of namespaces)
    await create('policy', { Name, Rules: `namespace "${Name}" { ${discovers} ${registers} }` })
  const numbers = Array.from({ length: size }).keys()
  const createNext = async (): Promise<void> => {
    for (const number of numbers) {
      const { id: SecretID, name: NodeName } = identityOf(number)
      const Policies = [{ Name: homeOf(number, namespaces) }]
      await create('token', { SecretID, Policies, NodeIdentities: [{ NodeName, Datacenter: 'dc1' }] })
    }
  }
  await Promise.all(Array.from({ length: 16 }, createNext))
}
