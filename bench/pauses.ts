/**
 * Shows for how long large requests keep a server from answering others: the longest turn of the event loop while one
 * of them is handled, with a million keys and 100,000 instances. Runs in one process, without sockets. Counts processor
 * time, because other programs may use the machine.
 *
 *     node bench/pauses.ts [--keys=1000000] [--instances=100000] [--rounds=5] [PART OF A REQUEST ...]
 */
import { Cancellation } from '../src/base/cancellation.ts'
import { dnsWorld } from '../test/dns/dns-world.ts'
import { tokens } from '../test/support/access-control.ts'
import { registryWorld } from '../test/support/api-world.ts'
import { encodeQuestion, type Question } from '../test/support/dns-client.ts'
import { option } from './option.ts'
import { classify } from '../test/support/routes.ts'

const keys = option('keys', 1_000_000)
const instances = option('instances', 100_000)
const rounds = option('rounds', 5)
const wanted = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
const nodes = 10_000
const lists = [
  '/v1/kv/?keys',
  '/v1/kv/?keys&separator=/',
  '/v1/kv/?recurse',
  '/v1/health/service/large',
  '/v1/health/service/large?passing',
  '/v1/health/service/large?filter=Service.Port==81',
  '/v1/health/service/large?near=node-5',
  '/v1/health/checks/large',
  '/v1/health/checks/large?node-meta=rack:a',
  '/v1/health/state/any',
  '/v1/health/state/any?near=node-5',
  '/v1/health/state/critical',
  '/v1/catalog/service/large',
  '/v1/catalog/service/large?tag=v1',
  '/v1/catalog/services',
  '/v1/catalog/services?node-meta=rack:a',
  '/v1/catalog/services?filter=ServicePort==81',
  '/v1/catalog/nodes',
  '/v1/catalog/nodes?near=node-5',
  '/v1/query/large/execute',
  '/v1/query/large/execute?near=node-5',
  '/v1/internal/ui/services',
  '/v1/internal/ui/services?search=node-5',
  '/v1/internal/ui/services?filter=Service.Port==81',
  '/v1/internal/ui/nodes',
  '/v1/internal/ui/nodes?filter=Meta.rack==a',
  '/v1/coordinate/nodes',
  '/v1/session/list',
  '/v1/operator/usage',
]
/** They begin with all that exists. */
const streams = ['/v1/watch/kv/?recurse', '/v1/watch/service/large', '/v1/watch/services']

const visible = (rules: string): string => `operator = "read" acl = "write" ${rules}`
const all = (access: string): string =>
  ['key', 'node', 'service', 'session', 'query', 'agent']
    .map((resource) => `${resource}_prefix "" { policy = "${access}" }`)
    .join('\n')
const callers = {
  all: visible(all('write')),
  // Every row must be checked.
  most: visible(
    `${all('read')} key "folder-0/key-0" { policy = "deny" } node "node-1" { policy = "deny" }
     service "small-1" { policy = "deny" } session "node-1" { policy = "deny" }`,
  ),
  nothing: 'operator = "read" query_prefix "" { policy = "read" }',
}
type Caller = keyof typeof callers

const world = registryWorld({ answerBytesMax: 0 }, tokens(callers).access)
const { registry, api } = world
let ids = 0
registry.newId = () => `00000000-0000-4000-8000-${String(++ids).padStart(12, '0')}`
const dns = dnsWorld({}, { world })

interface Asked {
  readonly as?: Caller
  readonly body?: object
}

/** Reads the whole answer, or that of a stream until everything that exists was sent. Returns its length. */
async function request(method: string, target: string, { as = 'all', body }: Asked = {}): Promise<number> {
  const [path = '', query = ''] = target.split('?')
  const cancellation = new Cancellation()
  const reply = await api(
    classify({
      method,
      namespace: 'default',
      path,
      query,
      headers: { 'x-consul-token': as },
      body: Buffer.from(body ? JSON.stringify(body) : ''),
      cancellation,
      caller: {},
    }),
  )
  if (reply.status >= 400 && reply.status !== 404) throw new Error(`${target}: ${reply.body.toString()}`)
  let length = reply.body.length
  for await (const piece of reply.stream ?? []) {
    length += piece.length
    if (path.startsWith('/v1/watch/') && piece.includes('event: ready')) cancellation.cancel()
  }
  return length
}

async function fill(): Promise<void> {
  const value = Buffer.alloc(32, 'x')
  for (let key = 0; key < keys; key++) {
    registry.apply({
      type: 'kv-set',
      key: `folder-${key % 1_000}/key-${key}`,
      value,
      flags: 0,
      cas: undefined,
    })
  }
  for (let instance = 0; instance < instances; instance++) {
    const id = `large-${Math.floor(instance / nodes)}`
    await register(instance % nodes, {
      Service: { Service: 'large', ID: id, Port: 80 + (instance % 2), Tags: ['v1'] },
      Check: { CheckID: id, Status: instance % 3 ? 'passing' : 'critical', ServiceID: id },
    })
  }
  for (let node = 0; node < nodes; node++) {
    await register(node, { Service: { Service: `small-${node % 1_000}`, Port: 90 } })
    await request('PUT', '/v1/session/create', { body: { Node: `node-${node}`, NodeChecks: [] } })
  }
  const coordinates = Array.from({ length: nodes }, (_, node) => {
    const vec = Array.from({ length: 8 }, (__, at) => ((node * (at + 3)) % 97) / 1_000)
    return { node: `node-${node}`, coordinate: { vec, error: 0.1, adjustment: 0, height: 1e-5 } }
  })
  registry.apply({ type: 'set-coordinates', coordinates })
  await request('POST', '/v1/query', { body: { Name: 'large', Service: { Service: 'large' } } })
}

async function register(node: number, what: object): Promise<void> {
  const place = { Node: `node-${node}`, Address: '10.0.0.1', NodeMeta: { rack: node % 2 ? 'a' : 'b' } }
  await request('PUT', '/v1/catalog/register', { body: { ...place, ...what } })
}

/** Processor time of this thread, because others may keep it waiting. */
const threadMs = (): number => {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

/** The longest turn of the event loop until the work is done. */
async function longestTurn(work: () => Promise<unknown>): Promise<number> {
  let ms = 0
  let isDone = false
  let lastMs = threadMs()
  const look = (): void => {
    const nowMs = threadMs()
    ms = Math.max(ms, nowMs - lastMs)
    lastMs = nowMs
    if (!isDone) setImmediate(look)
  }
  setImmediate(look)
  await work()
  isDone = true
  await new Promise((resolve) => setImmediate(resolve))
  return ms
}

let changes = 0

/** So that nothing from earlier is at hand. */
async function change(): Promise<void> {
  changes += 1
  await register(changes % nodes, {
    Service: { Service: 'large', ID: 'large-0', Port: 1_000 + changes, Tags: ['v1'] },
    Check: { CheckID: 'large-0', Status: 'passing', Output: String(changes), ServiceID: 'large-0' },
  })
  await request('PUT', `/v1/kv/folder-0/new-${changes}`)
}

/** Prints the best turn, in which V8 did not collect garbage, the median and the worst, which is often the first. */
async function measure(name: string, work: () => Promise<unknown>): Promise<void> {
  if (wanted.length > 0 && !wanted.some((part) => name.includes(part))) return
  const turns: number[] = []
  for (let round = 0; round < rounds; round++) {
    await change()
    turns.push(await longestTurn(work))
  }
  const sorted = turns.toSorted((a, b) => a - b)
  const shown = [sorted[0], sorted[rounds >> 1], sorted.at(-1)].map((ms) => `${ms?.toFixed(0)} ms`)
  console.log(`| ${[name, ...shown].join(' | ')} |`)
}

/** As the Raft driver does it: in pieces, with other work in between. */
async function restoreSnapshot(): Promise<void> {
  const restoring = registry.state.restore()
  for (const piece of registry.state.snapshot()) {
    restoring.add(piece)
    await new Promise((resolve) => setImmediate(resolve))
  }
  restoring.finish(++registry.index)
}

async function lookUp(question: Question): Promise<void> {
  const reply = await dns.responder.answerLater(encodeQuestion(question), true)
  if (reply.readUInt16BE(6) === 0) throw new Error(`${question.name} has no records`)
}

/** Returns after the list has changed. */
async function awaitChange(target: string): Promise<void> {
  const index = registry.state.applied
  const answer = request('GET', `${target}${target.includes('?') ? '&' : '?'}index=${index}`)
  await change()
  await answer
}

await fill()
console.log('| Request | Longest turn, best | Median | Worst |\n| --- | --- | --- | --- |')
for (const target of [...lists, ...streams]) {
  await measure(target, () => request('GET', target))
  if (target === '/v1/operator/usage') continue
  await measure(`${target} as one who sees most`, () => request('GET', target, { as: 'most' }))
  await measure(`${target} as one who sees nothing`, () => request('GET', target, { as: 'nothing' }))
}
await measure('all lists at once', () => Promise.all(lists.map((list) => request('GET', list))))
for (const target of [
  '/v1/kv/?recurse',
  '/v1/kv/?keys',
  '/v1/health/service/large',
  '/v1/internal/ui/services',
]) {
  await measure(`${target} after a wait`, () => awaitChange(target))
}
const tree = (verb: string, key: string): Asked => ({ body: [{ KV: { Verb: verb, Key: key } }] })
await measure('transaction with get-tree', () => request('PUT', '/v1/txn', tree('get-tree', 'folder-')))
for (const type of ['A', 'SRV', 'ANY'] as const) {
  await measure(`DNS, ${type}`, () => lookUp({ name: 'large.service.consul', type }))
}
await measure('DNS, reverse', () => lookUp({ name: '1.0.0.10.in-addr.arpa', type: 'PTR' }))
await measure('GET /v1/snapshot', () => request('GET', '/v1/snapshot'))
await measure('GET /v1/snapshot?format=consul', () => request('GET', '/v1/snapshot?format=consul'))
await measure('restore a snapshot', restoreSnapshot)
await measure('deregister a node', () =>
  request('PUT', '/v1/catalog/deregister', { body: { Node: `node-${5_000 + changes}` } }),
)
await measure('transaction with delete-tree', () =>
  request('PUT', '/v1/txn', tree('delete-tree', `folder-${changes % 10}`)),
)
await measure('DELETE /v1/kv/?recurse', () => request('DELETE', '/v1/kv/?recurse'))
