import { expect, test } from 'vitest'
import { tokens } from '../../support/access-control.ts'
import { idsIn, linking, register, sidecarOf } from '../mesh/catalog/world.ts'
import { TestHost } from './world.ts'

const web = '/v1/health/connect/web?stale'
const all = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'
const oneNode = 'node "n1" { policy = "read" } service_prefix "" { policy = "read" }'

function world() {
  const { access, set } = tokens({ first: all, second: all, narrow: oneNode, none: '' })
  const host = new TestHost({ access })
  const { registry } = host.reached
  for (const node of ['n1', 'n2']) registry.apply(register(sidecarOf('web'), node))
  registry.apply(linking('out', 'web'))
  return { host, registry, set }
}

test('a copied reply has what its token may see, and a server refuses the others', async () => {
  const { host } = world()
  const [whole, part] = [await host.get(web, 'first'), await host.get(web, 'narrow')]
  expect([idsIn(whole).length, idsIn(part)]).toEqual([2, ['n1/web-proxy']])
  const marks = [whole, part].map(({ headers }) => headers['X-Consul-Results-Filtered-By-Acls'])
  expect([marks, host.forwarded]).toEqual([[undefined, 'true'], []])
  const links = '/v1/catalog/gateway-services/out?stale'
  expect([(await host.get(links, 'first')).status, (await host.get(links, 'none')).status]).toEqual([
    200, 403,
  ])
})

test('tokens with equal rights share the work, which goes on when the first one is deleted', async () => {
  const { host, registry, set } = world()
  for (const secret of ['first', 'second']) await host.get(web, secret)
  expect(host.reached.gauges.get('cache.feeds')?.()).toBe(1)
  set('first', undefined)
  registry.apply(register(sidecarOf('web'), 'n3'))
  await host.pass(2_000)
  expect(idsIn(await host.get(web, 'second'))).toHaveLength(3)
  expect(host.forwarded).toEqual([])
  expect((await host.get(web, 'first')).status).toBe(403)
})

test('parts of the agent read copied routes from the cache, and no others', async () => {
  const { host } = world()
  const headers = { 'x-consul-token': 'first' }
  const replies = [web, '/v1/health/service/web?stale'].map((target) =>
    host.sendOwn(`GET ${target}`, { headers }),
  )
  await host.pass(200)
  expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([200, 200])
  expect(host.forwarded).toEqual(['/v1/health/service/web?stale'])
})

test('xDS and watches read instances from the cache, also without servers', async () => {
  const { host } = world()
  host.reached.register('web', 'n4')
  const read = async (): Promise<number> => {
    const reply = host.sendForProgram('GET /v1/health/service/web?stale', {
      headers: { 'x-consul-token': 'first' },
    })
    await host.pass(200)
    return (await reply).status
  }
  expect([await read(), host.forwarded]).toEqual([200, []])
  host.connect(undefined)
  await host.pass(5_000)
  expect(await read()).toBe(200)
})

test('a subject has no token, and a bad parameter gets the error of a server', async () => {
  const { host } = world()
  await host.get(`${web}&%74oken=hunter2&tag=b&passing`, 'first')
  expect(host.opened.join()).toContain('"reply:/v1/health/connect/web?passing=&tag=b"')
  expect((await host.get(`${web}&passing=perhaps`, 'first')).status).toBe(400)
})
