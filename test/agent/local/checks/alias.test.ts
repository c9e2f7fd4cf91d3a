import { describe, expect, test } from 'vitest'
import { aliasResult } from '../../../../src/agent/local/checks/alias-result.ts'
import type { ApiHandler } from '../../../../src/ports/request.ts'
import { eventually } from '../../../support/eventually.ts'
import { aCheck, aDefinition, aService, aWorld, ttl } from '../builders.ts'

const alias = { kind: 'alias', node: '', service: 'web' } as const

describe('an alias is', () => {
  const critical = aCheck('c', { serviceId: 'web', status: 'critical', output: 'broken' })
  const warning = aCheck('w', { serviceId: 'web', status: 'warning', output: 'so so' })
  test.each([
    ['passing if all checks pass', [aCheck('p', { serviceId: 'web' })], 'passing', 'All checks passing.'],
    ['passing if there are none', [], 'passing', 'No checks found.'],
    ['as ill as the worst of them', [warning, critical], 'critical', 'Aliased check "c" failing: broken'],
    ['warning if nothing is worse', [warning, aCheck('n')], 'warning', 'Aliased check "w" failing: so so'],
    [
      'critical if the node is',
      [aCheck('disk', { status: 'critical' })],
      'critical',
      'Aliased check "disk" failing: ',
    ],
    [
      'not concerned by other services',
      [aCheck('x', { serviceId: 'db', status: 'critical' })],
      'passing',
      'No checks found.',
    ],
  ])('%s', (_what, checks, status, output) => {
    expect(aliasResult(alias, checks, true)).toEqual({ status, output })
  })

  test('critical if the service does not exist', () => {
    expect(aliasResult({ ...alias, node: 'n2' }, [aCheck('disk')], false)).toEqual({
      status: 'critical',
      output: 'Service web could not be found on node n2',
    })
  })
})

test('an alias of a local service is updated immediately, wherever it is defined', async () => {
  const { agent, catalog } = await aWorld()
  agent.start()
  await agent.registerCheck(aDefinition(alias, { name: 'copy' }))
  const shows = (status: string): Promise<unknown> =>
    eventually(`the copy is ${status}`, () => agent.checks().get('copy')?.status === status)
  await eventually('it is looked for', () =>
    agent.checks().get('copy')?.output.includes('could not be found'),
  )
  await agent.registerService(aService('web'), [aDefinition(ttl(60_000))], false)
  agent.updateCheck('service:web', 'passing', 'fine')
  await shows('passing')
  agent.updateCheck('service:web', 'warning', 'slow')
  await shows('warning')
  await agent.settled()
  expect(catalog.checks.get('copy')).toMatchObject({
    Status: 'warning',
    Output: `Aliased check "Service 'web' check" failing: slow`,
  })
  await agent.deregisterService('web')
  await shows('critical')
  await agent.stop()
})

test('an alias of a local service follows the checks of the node too', async () => {
  const { agent } = await aWorld()
  agent.start()
  await agent.registerService(aService('web'), [], false)
  await agent.registerCheck(aDefinition(ttl(60_000), { name: 'disk' }))
  await agent.registerCheck(aDefinition(alias, { name: 'copy' }))
  agent.updateCheck('disk', 'warning', 'nearly full')
  await eventually('the copy warns', () => agent.checks().get('copy')?.status === 'warning')
  await agent.stop()
})

test('an alias that names its own node does not look at itself', async () => {
  const { agent } = await aWorld()
  agent.start()
  await agent.registerService(aService('web'), [], false)
  await agent.registerCheck(aDefinition({ ...alias, node: 'Web-1' }, { name: 'copy' }))
  await eventually('the copy is passing', () => agent.checks().get('copy')?.status === 'passing')
  await agent.stop()
})

test('aliases of two services that both belong to the node do not hold each other up', async () => {
  const { agent } = await aWorld()
  agent.start()
  for (const service of ['web', 'db']) {
    await agent.registerService(aService(service), [], false)
    await agent.registerCheck(aDefinition({ ...alias, service }, { name: `copy of ${service}` }))
  }
  await eventually('both are passing', () =>
    [...agent.checks().values()].every(({ status }) => status === 'passing'),
  )
  await agent.stop()
})

test('two aliases of each other come to rest', async () => {
  const { agent, catalog } = await aWorld()
  agent.start()
  for (const [id, service] of [
    ['a', 'b'],
    ['b', 'a'],
  ] as const) {
    await agent.registerService(aService(id), [aDefinition({ ...alias, service })], false)
  }
  await eventually('nothing changes any more', async () => {
    const before = [...agent.checks().values()]
    for (let turn = 0; turn < 20; turn++) await new Promise((resume) => setImmediate(resume))
    return [...agent.checks().values()].every((check, at) => check === before[at])
  })
  await agent.settled()
  expect([...catalog.checks.values()]).toMatchObject([{ Status: 'critical' }, { Status: 'critical' }])
  await agent.stop()
})

test('an alias of a service on another node follows the catalog, and tolerates a short outage', async () => {
  let status = 'passing'
  let failing = false
  const questions: string[] = []
  let change = (): void => {}
  const reply = (index: number, json: unknown) => ({
    status: failing ? 500 : 200,
    headers: { 'X-Consul-Index': String(index) },
    body: Buffer.from(failing ? 'No cluster leader' : JSON.stringify(json)),
  })
  const memory = (await aWorld()).catalog
  const catalog: ApiHandler = async (request) => {
    if (request.path !== '/v1/health/node/n2') return memory.handle(request)
    questions.push(request.query)
    if (questions.length === 2) await new Promise<void>((resolve) => (change = resolve))
    if (questions.length === 3) failing = true
    if (questions.length === 4) failing = false
    if (questions.length > 4) return new Promise(() => {})
    return reply(7 + questions.length, [{ CheckID: 'c', Name: 'c', ServiceID: 'web', Status: status }])
  }
  const { agent, clock } = await aWorld(undefined, { catalog })
  agent.start()
  await agent.registerCheck(aDefinition({ ...alias, node: 'n2' }, { name: 'copy' }))
  const shows = (wanted: string): Promise<unknown> =>
    eventually(`the copy is ${wanted}`, () => agent.checks().get('copy')?.status === wanted)
  await shows('passing')
  await eventually('it waits for a change', () => questions.length === 2)
  status = 'warning'
  change()
  await shows('warning')
  await clock.advanceUntil(() => questions.length === 5)
  expect(agent.checks().get('copy')?.status).toBe('warning')
  expect(questions.slice(0, 3)).toEqual(['stale', 'stale&index=8&wait=60000ms', 'stale&index=9&wait=60000ms'])
  await agent.stop()
})

test('an alias of another node sees only what the token of its registration may read', async () => {
  const secrets: (string | undefined)[] = []
  const memory = (await aWorld()).catalog
  const catalog: ApiHandler = async (request) => {
    if (request.path !== '/v1/health/node/n2') return memory.handle(request)
    secrets.push(request.headers['x-consul-token'])
    return new Promise(() => {})
  }
  const { agent } = await aWorld(undefined, { catalog })
  agent.start()
  const remote = { ...alias, node: 'n2' }
  await agent.registerCheck(aDefinition(remote, { name: 'own' }), 'of the check')
  await agent.registerService(aService('db'), [aDefinition(remote)], false, 'of the service')
  await agent.registerCheck(aDefinition(remote, { name: 'none' }))
  expect(secrets).toEqual(['of the check', 'of the service', undefined])
  await agent.stop()
})
