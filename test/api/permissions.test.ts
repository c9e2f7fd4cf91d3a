import { expect, test } from 'vitest'
import { ask } from '../support/api-world.ts'
import { tokens } from '../support/access-control.ts'
import { guardedWorld } from '../support/agent-world.ts'
import { routes as routeTable } from '../support/routes.ts'

const routes = routeTable.all

test('every route declares the permission that it needs', () => {
  expect(routes.length).toBeGreaterThan(100)
  const without = routes.filter(({ permission }) => permission === undefined)
  expect(without.map(({ method, pattern }) => `${method} ${pattern}`)).toEqual([])
})

const management = `
  acl = "write" keyring = "write" operator = "write"
  agent_prefix "" { policy = "write" } event_prefix "" { policy = "write" } key_prefix "" { policy = "write" }
  node_prefix "" { policy = "write" } query_prefix "" { policy = "write" } service_prefix "" { policy = "write" }
  session_prefix "" { policy = "write" }`
const root = { headers: { 'x-consul-token': 'root' } }

/** Everything in it has a name or a value with `secret`. */
async function secretWorld() {
  const event = { id: 'secret', name: 'secret', payload: Buffer.alloc(0), lTime: 1 }
  const filters = { nodeFilter: '', serviceFilter: '', tagFilter: '' }
  const member = { name: 'secret', address: '10.0.0.1', port: 8301, tags: {}, status: 'alive' } as const
  const world = await guardedWorld({
    access: tokens({ root: management }).access,
    members: [{ ...member, versions: [1, 5, 2, 2, 5, 4] }],
    events: [{ ...event, ...filters }],
  })
  const write = async (line: string, body: object): Promise<void> => {
    expect(await ask(world.api, line, { ...root, body })).toMatchObject({ status: 200 })
  }
  await write('PUT /v1/acl/bootstrap', {})
  const Service = { ID: 'secret', Service: 'secret', Tags: ['secret'] }
  const Check = { CheckID: 'secret', Name: 'secret', ServiceID: 'secret', Status: 'passing' }
  await write('PUT /v1/catalog/register', { Node: 'secret', Address: '10.0.0.1', Service, Check })
  await write('PUT /v1/catalog/register', { Node: 'n1', Address: '10.0.0.2' })
  // Whoever runs a prepared query learns the name of its service, but nothing about that.
  const shown = { Service: 'shown', Tags: ['secret'] }
  await write('PUT /v1/catalog/register', { Node: 'secret', Address: '10.0.0.1', Service: shown })
  await write('PUT /v1/kv/secret', { secret: 1 })
  await write('PUT /v1/session/create', { Node: 'secret', NodeChecks: [] })
  await write('POST /v1/query', { Name: 'secret', Service: { Service: 'shown' } })
  await write('PUT /v1/agent/service/register', { Name: 'secret', Check: { Name: 'secret', TTL: '1h' } })
  return world
}

const world = await secretWorld()
const everywhere = new Map(routes.map((route) => [`${route.method} ${route.pattern}`, route]))
const bodies: Readonly<Record<string, object>> = {
  'PUT /v1/txn': [{ KV: { Verb: 'set', Key: 'secret' } }],
  'PUT /v1/session/create': { Node: 'secret', NodeChecks: [] },
  'POST /v1/query': { Name: 'other', Service: { Service: 'secret' } },
  'PUT /v1/catalog/register': { Node: 'other', Address: '10.0.0.3' },
  'PUT /v1/catalog/deregister': { Node: 'secret' },
  'PUT /v1/agent/service/register': { Name: 'other' },
  'PUT /v1/agent/check/register': { Name: 'other', TTL: '1h' },
  'PUT /v1/agent/check/update/': { Status: 'passing' },
  'PUT /v1/coordinate/update': { Node: 'secret', Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0] } },
}
const queries = ['', '?recurse', '?keys', '?keys&separator=e', '?raw', '?near=secret', '?enable=true']

/** Of a stream that has no end. */
async function beginningOf(stream: AsyncIterable<Buffer>): Promise<string> {
  let text = ''
  for await (const piece of stream) {
    text += piece.toString()
    if (text.includes('event: ready')) break
  }
  return text
}

test.each([...everywhere])(
  '%s shows and changes nothing for callers without a token',
  async (line, route) => {
    const [id = ''] = [...world.registry.state.sessions().run().value].map((session) => session.id)
    const names = !line.endsWith('/')
      ? ['']
      : line.includes('/session/')
        ? [id]
        : ['secret', 'secret/execute', 's']
    const before = [world.registry.index, world.local.services().size, world.local.checks().size]
    for (const name of names) {
      for (const query of queries) {
        const reply = await ask(world.api, `${line}${name}${query}`, { body: bodies[line] ?? '' })
        const text = reply.stream ? await beginningOf(reply.stream) : reply.text
        if (reply.status === 200) expect(text).not.toContain('secret')
        else if (route.permission !== 'none') expect(reply.status).toBeGreaterThanOrEqual(400)
      }
    }
    expect([world.registry.index, world.local.services().size, world.local.checks().size]).toEqual(before)
    if (typeof route.permission !== 'object') return
    const name = line.endsWith('/') ? 'secret' : ''
    expect(await ask(world.api, line + name)).toMatchObject({ status: 403 })
  },
)
