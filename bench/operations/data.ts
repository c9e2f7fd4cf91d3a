/** Fills a cluster. Everything grows with the size, except for each single item: a service always has ten instances. */
import { generateKeyPairSync } from 'node:crypto'
import { exportSPKI, SignJWT } from 'jose'
import { eventually } from '../../test/support/eventually.ts'
import type { Target } from './target.ts'

const connections = 32
const operationsPerTransaction = 64

/** By the number of keys. */
export function countsOf(keys: number) {
  const share = (divisor: number): number => Math.max(10, Math.round(keys / divisor))
  return {
    keys,
    nodes: share(50),
    instances: 10 * share(50),
    tokens: share(10),
    sessions: share(10),
    intentions: 5 * share(100),
    /** Each of: services at the agent, policies, roles, prepared queries, and defaults of services. */
    others: share(100),
  }
}

const range = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at))

async function send(target: Target, request: string, bodies: readonly object[]): Promise<void> {
  const [method, path] = request.split(' ') as [string, string]
  const left = bodies.values()
  const work = async (): Promise<void> => {
    for (const body of left) await target.request(method, path, JSON.stringify(body))
  }
  await Promise.all(range(connections, work))
}

function transact(target: Target, operations: readonly object[]): Promise<void> {
  const batches = Map.groupBy(operations, (_, at) => Math.floor(at / operationsPerTransaction))
  return send(target, 'PUT /v1/txn', [...batches.values()])
}

/** `service-0` is on `node-0` to `node-9`, as `service-0-0` to `service-0-9`. Each node has ten instances, and each rack ten nodes. */
async function fillCatalog(target: Target, { nodes, instances }: ReturnType<typeof countsOf>): Promise<void> {
  const node = (at: number): object => ({
    Node: `node-${at}`,
    Address: `10.0.${at >> 8}.${at & 255}`,
    Meta: { rack: `rack-${Math.floor(at / 10)}` },
  })
  await transact(
    target,
    range(nodes, (at) => ({ Node: { Verb: 'set', Node: node(at) } })),
  )
  const operations = range(instances, (at) => {
    const [Node, Service] = [`node-${at % nodes}`, `service-${Math.floor(at / 10)}`]
    const ID = `${Service}-${at % 10}`
    const instance = { ID, Service, Port: 8_000, Tags: ['v1', 'production'], Meta: { team: 'shop' } }
    const Check = { Node, CheckID: ID, Name: 'alive', ServiceID: ID, Status: 'passing' }
    return [{ Service: { Verb: 'set', Node, Service: instance } }, { Check: { Verb: 'set', Check } }]
  })
  await transact(target, operations.flat())
}

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const jwt = await new SignJWT({ sub: 'shop' })
  .setProtectedHeader({ alg: 'ES256' })
  .setIssuedAt()
  .setExpirationTime('1d')
  .sign(privateKey)
const jwtConfig = { JWTValidationPubKeys: [await exportSPKI(publicKey)], JWTSupportedAlgs: ['ES256'] }

/** What rows can use, besides `{n}` and replies. */
async function setVariables(target: Target): Promise<void> {
  const Value = Buffer.alloc(100, 'v').toString('base64')
  const variables = {
    host: target.place.agent.host,
    node: JSON.parse(String(await target.request('GET', '/v1/agent/self'))).Config.NodeName as string,
    jwt,
    jwtConfig: JSON.stringify(jwtConfig),
    gossipKey: Buffer.alloc(32, 2).toString('base64'),
    halfMegabyte: 'x'.repeat(500_000),
    hundredKeys: JSON.stringify(range(100, (at) => ({ key: `key-${at}`, flags: 0, value: Value }))),
    coordinate: JSON.stringify({ Vec: range(8, () => 0.001), Error: 1, Adjustment: 0, Height: 0.001 }),
  }
  for (const [name, value] of Object.entries(variables)) target.variables.set(name, value)
}

export async function fill(target: Target): Promise<void> {
  const counts = countsOf(target.place.size)
  const { keys, nodes, tokens, sessions, intentions, others } = counts
  const each = (request: string, count: number, body: (at: number) => object): Promise<void> =>
    send(target, request, range(count, body))
  await eventually('the mesh has its CA', () => target.request('GET', '/v1/agent/connect/ca/leaf/first'))
  await setVariables(target)
  // First, because Consul's agent looks at all config entries for each of them.
  await each('PUT /v1/agent/service/register', others, (at) => ({
    Name: `local-${at}`,
    Port: 8_000,
    Check: { CheckID: `local-${at}`, TTL: '24h', Status: 'passing' },
  }))
  const Value = Buffer.alloc(100, 'v').toString('base64')
  const keyOf = (at: number): string => `data/${Math.floor(at / 100)}/key-${at % 100}`
  await transact(
    target,
    range(keys, (at) => ({ KV: { Verb: 'set', Key: keyOf(at), Value } })),
  )
  await fillCatalog(target, counts)
  const linkOf = (at: number): object[] => [{ Name: `policy-${at % others}` }]
  await each('PUT /v1/acl/policy', others, (at) => ({
    Name: `policy-${at}`,
    Rules: `key_prefix "data/${at}/" { policy = "write" }
      service "service-${at}" { policy = "write" }
      node_prefix "" { policy = "read" }`,
  }))
  await each('PUT /v1/acl/role', others, (at) => ({ Name: `role-${at}`, Policies: linkOf(at) }))
  await each('PUT /v1/acl/token', tokens, (at) => ({ Description: `token ${at}`, Policies: linkOf(at) }))
  await each('PUT /v1/session/create', sessions, (at) => ({
    Node: `node-${at % nodes}`,
    NodeChecks: [],
    TTL: '24h',
  }))
  await each('POST /v1/query', others, (at) => ({
    Name: `query-${at}`,
    Service: { Service: `service-${at}` },
  }))
  await each('PUT /v1/config', others, (at) => ({
    Kind: 'service-defaults',
    Name: `service-${at}`,
    Protocol: 'http',
  }))
  await each('PUT /v1/config', intentions / 5, (at) => ({
    Kind: 'service-intentions',
    Name: `service-${at}`,
    Sources: range(5, (source) => ({ Name: `service-${at + source + 1}`, Action: 'allow' })),
  }))
}
