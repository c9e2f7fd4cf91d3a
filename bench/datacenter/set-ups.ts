/** The kinds of datacenter that can be measured, and their tokens. */
import { findProgram } from '../../test/support/find-program.ts'
import type { BenchCluster } from '../clusters.ts'
import { identityOf } from '../identity.ts'
import { consulLike, ours, withServerSettings, type Product } from '../products.ts'
import { homeOf, sharedToken, type Security } from './orders.ts'

export interface SetUp {
  readonly product: Product
  readonly security?: Security
}

export const net = 72
export const receiverPort = 9093

const management = '11111111-2222-3333-4444-555555555555'
const key = Buffer.alloc(32, 1).toString('base64')
const joining = [2, 3].map((number) => `-retry-join=127.0.${net}.${number}`)
const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" default = "${management}" } }`
const watch = `watches = [{ type = "health_changes" name = "on-call" http_handler_config { path = "http://127.0.0.1:${receiverPort}/" } }]`
const namespaces = Array.from({ length: 10 }, (_, at) => `n${at}`)

const secured = (name: string, inside?: readonly string[]): Product =>
  withServerSettings(consulLike(name, ours, [...joining, `-encrypt=${key}`, `-hcl=${acl}`], inside), [watch])

const consul = findProgram('consul')

export const setUps: Readonly<Record<string, SetUp>> = {
  plain: { product: consulLike('plain', ours, joining) },
  namespaces: { product: consulLike('ten namespaces', ours, joining, namespaces) },
  secured: { product: secured('secured'), security: { key, tokens: 'shared', nodePrefix: 'app-' } },
  production: {
    product: secured('production', namespaces),
    security: { key, tokens: 'own', nodePrefix: '' },
  },
  'node-prefix': {
    product: secured('with a node prefix', namespaces),
    security: { key, tokens: 'own', nodePrefix: 'app-' },
  },
  ...(consul && { consul: { product: consulLike('consul', consul, joining) } }),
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
