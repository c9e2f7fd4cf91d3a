import { describe, expect, test } from 'vitest'
import { aDefinition, aService, aWorld, ttl, type World } from './builders.ts'

async function aStartedWorld(): Promise<World> {
  const world = await aWorld()
  world.agent.start()
  await world.agent.settled()
  return world
}

describe('registering', () => {
  test('the node is written once, first, with its labels', async () => {
    const { agent, catalog } = await aStartedWorld()
    await agent.registerService(aService('web'), [], false)
    const [first, ...others] = catalog.writes.map(({ body }) => body)
    expect(first).toEqual({
      Datacenter: 'dc1',
      ID: '5f0c0000-0000-0000-0000-00000000009a',
      Node: 'web-1',
      Address: '127.0.14.1',
      TaggedAddresses: { lan: '127.0.14.1' },
      NodeMeta: { rack: 'r1' },
    })
    expect(others).toMatchObject([{ SkipNodeUpdate: true, Service: { ID: 'web' } }])
    await agent.stop()
  })

  test('a service and its checks are in the catalog, by one request, when the call returns', async () => {
    const { agent, catalog } = await aStartedWorld()
    const before = catalog.writes.length
    await agent.registerService(aService('web'), [aDefinition(ttl(10_000)), aDefinition(ttl(20_000))], false)
    expect(catalog.writes.length).toBe(before + 1)
    expect([...catalog.services.keys()]).toEqual(['web'])
    expect([...catalog.checks.values()]).toMatchObject([
      {
        Node: 'web-1',
        CheckID: 'service:web:1',
        Name: "Service 'web' check",
        Status: 'critical',
        ServiceID: 'web',
      },
      { Node: 'web-1', CheckID: 'service:web:2', Type: 'ttl' },
    ])
    await agent.stop()
  })

  test('a service that is registered again keeps the status of its checks, and those added apart', async () => {
    const { agent } = await aStartedWorld()
    const alive = [aDefinition(ttl(10_000))]
    await agent.registerService(aService('web'), alive, false)
    await agent.registerCheck(aDefinition(ttl(10_000), { id: 'apart', name: 'apart', serviceId: 'web' }))
    agent.updateCheck('service:web', 'passing', 'fine')
    await agent.registerService(aService('web', { port: 81 }), alive, false)
    expect(agent.checks().get('service:web')).toMatchObject({ status: 'passing', output: 'fine' })
    expect([...agent.checks().keys()]).toEqual(['service:web', 'apart'])
    await agent.stop()
  })

  test('replacing the checks removes all others but maintenance', async () => {
    const { agent, catalog } = await aStartedWorld()
    await agent.registerService(aService('web'), [aDefinition(ttl(10_000), { id: 'old' })], false)
    await agent.setMaintenance('web', 'new disks')
    await agent.registerService(aService('web'), [aDefinition(ttl(10_000), { id: 'new' })], true)
    expect([...catalog.checks.keys()].toSorted()).toEqual(['_service_maintenance:web', 'new'])
    await agent.stop()
  })

  test('a rejected registration leaves nothing behind', async () => {
    const { agent } = await aStartedWorld()
    const orphan = aDefinition(ttl(10_000), { name: 'x', serviceId: 'none' })
    await expect(agent.registerCheck(orphan)).rejects.toThrow('ServiceID "none" does not exist')
    const timing = { intervalMs: 10_000, timeoutMs: 1_000 }
    const script = aDefinition({ kind: 'script', args: ['true'], ...timing })
    await expect(agent.registerService(aService('web'), [script], false)).rejects.toThrow(
      'Scripts are disabled on this agent from remote calls',
    )
    expect(agent.services().size + agent.checks().size).toBe(0)
    await agent.stop()
  })

  test('deregistering a service removes its checks, here and in the catalog', async () => {
    const { agent, catalog } = await aStartedWorld()
    await agent.registerService(aService('web'), [aDefinition(ttl(10_000))], false)
    expect(await agent.deregisterService('web')).toBe(true)
    expect(await agent.deregisterService('web')).toBe(false)
    expect(agent.checks().size + catalog.services.size + catalog.checks.size).toBe(0)
    await agent.stop()
  })
})

describe('TTL checks', () => {
  test('an answer reaches the catalog; other checks take none', async () => {
    const { agent, catalog } = await aStartedWorld()
    await agent.registerCheck(aDefinition(ttl(10_000), { name: 'alive' }))
    const tcp = { kind: 'tcp', address: '127.0.14.1:1', intervalMs: 10_000, timeoutMs: 1_000 } as const
    await agent.registerCheck(aDefinition(tcp, { name: 'port' }))
    expect(agent.updateCheck('alive', 'passing', 'fine')).toBe('updated')
    expect(agent.updateCheck('port', 'passing', '')).toBe('not-ttl')
    expect(agent.updateCheck('none', 'passing', '')).toBe('unknown')
    await agent.settled()
    expect(catalog.checks.get('alive')).toMatchObject({ Status: 'passing', Output: 'fine' })
    await agent.stop()
  })

  test('a TTL check without reports becomes critical, with its last output', async () => {
    const { agent, catalog, clock } = await aStartedWorld()
    await agent.registerCheck(aDefinition(ttl(10_000), { name: 'alive' }))
    clock.advance(9_000)
    agent.updateCheck('alive', 'passing', 'fine')
    await agent.settled()
    clock.advance(9_999)
    expect(agent.checks().get('alive')?.status).toBe('passing')
    clock.advance(1)
    await agent.settled()
    const output = 'TTL expired (last output before timeout follows): fine'
    expect(catalog.checks.get('alive')).toMatchObject({ Status: 'critical', Output: output })
    await agent.stop()
  })

  test('long output is truncated with a note', async () => {
    const { agent } = await aStartedWorld()
    await agent.registerCheck(aDefinition(ttl(10_000), { name: 'alive' }))
    agent.updateCheck('alive', 'passing', 'x'.repeat(5_000))
    expect(agent.checks().get('alive')?.output).toBe(`${'x'.repeat(4_096)} ... (captured 4096 of 5000 bytes)`)
    await agent.stop()
  })

  test('a service that is critical for too long without a break is deregistered', async () => {
    const { agent, catalog, clock } = await aStartedWorld()
    const definition = aDefinition(ttl(600_000), { deregisterCriticalAfterMs: 90_000 })
    await agent.registerService(aService('web'), [definition], false)
    clock.advance(89_999)
    agent.updateCheck('service:web', 'passing', '')
    agent.updateCheck('service:web', 'critical', '')
    clock.advance(89_999)
    expect(agent.services().has('web')).toBe(true)
    clock.advance(1)
    expect(agent.services().has('web')).toBe(false)
    await clock.advanceUntil(() => !catalog.services.has('web'))
    await agent.stop()
  })

  test('an equal registration restarts that time, and changes no status', async () => {
    const { agent, clock } = await aStartedWorld()
    const definition = aDefinition(ttl(600_000), { status: 'passing', deregisterCriticalAfterMs: 90_000 })
    await agent.registerService(aService('web'), [definition], false)
    agent.updateCheck('service:web', 'critical', '')
    clock.advance(80_000)
    await agent.registerService(aService('web'), [definition], false)
    clock.advance(89_999)
    expect(agent.checks().get('service:web')?.status).toBe('critical')
    clock.advance(1)
    expect(agent.services().has('web')).toBe(false)
    await agent.stop()
  })

  test.each([
    [{ 'protect-threshold': '0.5' }, 960_000],
    [{ 'protect-threshold': '1', 'protect-duration': '2m', 'protect-window': '10s' }, 130_000],
    [{ 'protect-threshold': '1', 'protect-duration': '1s' }, 90_000],
    [{ 'protect-threshold': '0', 'protect-duration': '1h' }, 90_000],
  ])('a critical service stays for as long as a protection may keep it: %o', async (meta, staysMs) => {
    const { agent, clock } = await aStartedWorld()
    const definition = aDefinition(ttl(3_600_000), { deregisterCriticalAfterMs: 90_000 })
    await agent.registerService({ ...aService('web'), meta }, [definition], false)
    clock.advance(staysMs - 1)
    expect(agent.services().has('web')).toBe(true)
    clock.advance(1)
    expect(agent.services().has('web')).toBe(false)
    await agent.stop()
  })
})

describe('the output of checks', () => {
  test('is published immediately if configured, and never if it is discarded', async () => {
    const chatty = await aWorld(undefined, { checks: { outputsEveryMs: 0 } })
    chatty.agent.start()
    await chatty.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    for (const output of ['one', 'two']) {
      chatty.agent.updateCheck('alive', 'passing', output)
      await chatty.agent.settled()
      expect(chatty.catalog.checks.get('alive')).toMatchObject({ Output: output })
    }
    await chatty.agent.stop()
    const discreet = await aWorld(undefined, { checks: { discardOutput: true } })
    await discreet.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    discreet.agent.updateCheck('alive', 'passing', 'secret')
    expect(discreet.agent.checks().get('alive')).toMatchObject({ status: 'passing', output: '' })
  })

  test('is truncated at the limit of its registration, but never above that of the agent', async () => {
    const { agent } = await aWorld(undefined, { checks: { outputBytesMax: 10 } })
    await agent.registerCheck(aDefinition(ttl(60_000), { name: 'less', outputBytesMax: 4 }))
    await agent.registerCheck(aDefinition(ttl(60_000), { name: 'more', outputBytesMax: 100 }))
    for (const id of ['less', 'more']) agent.updateCheck(id, 'passing', '0123456789ab')
    expect(agent.checks().get('less')?.output).toBe('0123 ... (captured 4 of 12 bytes)')
    expect(agent.checks().get('more')?.output).toBe('0123456789 ... (captured 10 of 12 bytes)')
  })
})

describe('maintenance', () => {
  test('is a critical check with the reason as its notes, until it ends', async () => {
    const { agent, catalog } = await aStartedWorld()
    await agent.registerService(aService('web'), [], false)
    expect(await agent.setMaintenance('web', 'new disks')).toBe(true)
    expect(await agent.setMaintenance('web', 'another reason')).toBe(true)
    expect(await agent.setMaintenance(undefined, '')).toBe(true)
    expect(await agent.setMaintenance('none', 'new disks')).toBe(false)
    expect([...catalog.checks.values()]).toMatchObject([
      { CheckID: '_service_maintenance:web', ServiceID: 'web', Status: 'critical', Notes: 'new disks' },
      { CheckID: '_node_maintenance', ServiceID: '', Status: 'critical' },
    ])
    await agent.setMaintenance('web', undefined)
    await agent.setMaintenance(undefined, undefined)
    expect(catalog.checks.size).toBe(0)
    await agent.stop()
  })
})

test('a stopped agent leaves no timer behind', async () => {
  const { agent, clock } = await aStartedWorld()
  await agent.registerService(
    aService('web'),
    [aDefinition(ttl(10_000), { deregisterCriticalAfterMs: 90_000 })],
    false,
  )
  await agent.stop()
  expect(clock.pending).toBe(0)
})
