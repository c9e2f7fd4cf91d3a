import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Definitions } from '../../../src/config/definitions.ts'
import type { LocalServices } from '../../../src/agent/local/local-services.ts'
import { readServiceBody, serviceRegistration } from '../../../src/consul-json/agent-service-body.ts'
import { aDefinition, aService, aWorld, ttl, usualChecks } from './builders.ts'

const web = { service: aService('web', { port: 80 }), checks: [aDefinition(ttl(60_000))] }
const api = { service: aService('api'), checks: [] }
const nodeMeta = { rack: 'r1' }

let dataDir: string
let running: LocalServices[]
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'proconsul-defined-'))
  running = []
})
afterEach(async () => {
  for (const agent of running) await agent.stop()
  rmSync(dataDir, { recursive: true })
})

async function start(definitions: Definitions): Promise<LocalServices> {
  const { agent } = await aWorld(dataDir, { definitions })
  running.push(agent)
  agent.start()
  return agent
}

async function restart(definitions: Definitions): Promise<LocalServices> {
  await running.pop()?.stop()
  return start(definitions)
}

const held = (agent: LocalServices): string[] =>
  [...agent.services().keys(), ...agent.checks().keys()].toSorted()

const reload = (agent: LocalServices, definitions: Definitions): Promise<void> =>
  agent.reconfigure({ nodeMeta, checks: usualChecks, definitions })

describe('definitions in configuration files', () => {
  test('exist from the start, and are removed at the next start after their removal from the file', async () => {
    expect(held(await start({ services: [web, api], checks: [] }))).toEqual(['api', 'service:web', 'web'])
    expect(held(await restart({ services: [api], checks: [] }))).toEqual(['api'])
  })

  test('keeps its status over a restart', async () => {
    const agent = await start({ services: [web], checks: [] })
    agent.updateCheck('service:web', 'passing', 'fine')
    await agent.settled()
    const check = (await restart({ services: [web], checks: [] })).checks().get('service:web')
    expect(check).toMatchObject({ status: 'passing', output: 'fine' })
  })

  test('override earlier registrations with the same ID', async () => {
    const agent = await start({ services: [], checks: [] })
    await agent.registerService(aService('web', { port: 1 }), [], false)
    await agent.registerCheck(aDefinition(ttl(1_000), { name: 'disk' }))
    const disk = aDefinition(ttl(60_000), { name: 'disk' })
    expect((await restart({ services: [web], checks: [disk] })).services().get('web')?.port).toBe(80)
    expect(held(await restart({ services: [], checks: [] }))).toEqual([])
  })

  test('start again after an absence', async () => {
    const agent = await start({ services: [web], checks: [] })
    agent.updateCheck('service:web', 'passing', 'fine')
    await restart({ services: [], checks: [] })
    const check = (await restart({ services: [web], checks: [] })).checks().get('service:web')
    expect(check).toMatchObject({ status: 'critical', output: '' })
  })

  test('may only run programs if the agent allows it', async () => {
    const script = { kind: 'script', args: ['true'], intervalMs: 1_000, timeoutMs: 1_000 } as const
    const definitions = { services: [], checks: [aDefinition(script, { name: 'a' })] }
    await expect(start(definitions)).rejects.toThrow(
      "Failed to register check 'a': Scripts are disabled on this agent; to enable, configure " +
        "'enable_script_checks' or 'enable_local_script_checks' to true",
    )
    const { agent } = await aWorld(dataDir, { definitions, checks: { scripts: 'files' } })
    expect(held(agent)).toEqual(['a'])
  })

  test('belong to the client after registering them again', async () => {
    const agent = await start({ services: [web], checks: [] })
    await agent.registerService(aService('web', { port: 2 }), [], true)
    expect(held(await restart({ services: [], checks: [] }))).toEqual(['web'])
  })
})

describe('reading the configuration again', () => {
  test('changes definitions from files and keeps registrations', async () => {
    const agent = await start({ services: [web], checks: [] })
    await agent.registerService(aService('mine'), [], false)
    await agent.registerCheck(aDefinition(ttl(60_000), { id: 'more', name: 'more', serviceId: 'mine' }))
    agent.updateCheck('service:web', 'passing', 'fine')
    const moved = { ...web, service: aService('web', { port: 81 }) }
    await reload(agent, { services: [moved, api], checks: [] })
    expect(held(agent)).toEqual(['api', 'mine', 'more', 'service:web', 'web'])
    expect(agent.services().get('web')?.port).toBe(81)
    expect(agent.checks().get('service:web')?.status).toBe('passing')
    await reload(agent, { services: [], checks: [] })
    expect(held(agent)).toEqual(['mine', 'more'])
    expect(held(await restart({ services: [], checks: [] }))).toEqual(['mine', 'more'])
  })

  test('writes nothing about definitions from files', async () => {
    const agent = await start({ services: [web], checks: [] })
    await agent.settled()
    for (const folder of ['services', 'checks']) rmSync(join(dataDir, folder), { recursive: true })
    await reload(agent, { services: [web, api], checks: [] })
    expect(held(agent)).toEqual(['api', 'service:web', 'web'])
  })

  test('changes nothing if it defines a check for a service that is not there', async () => {
    const agent = await start({ services: [web], checks: [] })
    const stray = aDefinition(ttl(1_000), { id: 'a', name: 'a', serviceId: 'gone' })
    await expect(reload(agent, { services: [], checks: [stray] })).rejects.toThrow(
      `Failed to register check 'a': ServiceID "gone" does not exist`,
    )
    expect(held(agent)).toEqual(['service:web', 'web'])
    await expect(restart({ services: [], checks: [stray] })).rejects.toThrow('does not exist')
  })

  test('allows and forbids programs from the next run on', async () => {
    const { agent, clock } = await aWorld(undefined, { checks: { scripts: 'all' } })
    running.push(agent)
    agent.start()
    const script = { kind: 'script', args: ['true'], intervalMs: 1_000, timeoutMs: 60_000 } as const
    await agent.registerCheck(aDefinition(script, { name: 'program' }))
    for (const [scripts, status] of [
      ['all', 'passing'],
      ['none', 'critical'],
      ['all', 'passing'],
    ] as const) {
      const checks = { ...usualChecks, scripts }
      await agent.reconfigure({ nodeMeta, checks, definitions: { services: [], checks: [] } })
      await clock.advanceUntil(() => agent.checks().get('program')?.status === status)
    }
  })

  test('updates the metadata of the node in the catalog', async () => {
    const { agent, catalog } = await aWorld(dataDir)
    running.push(agent)
    agent.start()
    await agent.syncAll()
    await agent.reconfigure({
      nodeMeta: { rack: 'r2' },
      checks: usualChecks,
      definitions: { services: [], checks: [] },
    })
    await agent.settled()
    expect(catalog.node?.['Meta']).toEqual({ rack: 'r2' })
  })
})

/** A port of 0 is automatic. */
const sidecarsAt = (ports: Readonly<Record<string, number>>): Definitions => ({
  services: Object.entries(ports).map(([Name, Port]) =>
    serviceRegistration(
      readServiceBody({ Name, Port: 80, Connect: { SidecarService: { Port, Check: { TTL: '1h' } } } }),
    ),
  ),
  checks: [],
})

test.each<[string, Record<string, number>, number[]]>([
  ['nothing has changed', { a: 0, b: 0 }, [21_001, 21_000]],
  ['a new one comes first', { c: 0, a: 0, b: 0 }, [21_002, 21_001, 21_000]],
  ['another is gone', { a: 0 }, [21_001]],
  ['a new one replaces another', { c: 0, a: 0 }, [21_000, 21_001]],
  ['one gets a fixed port', { a: 0, b: 7 }, [21_001, 7]],
  ['a fixed port displaces another', { b: 0, a: 0, c: 21_000 }, [21_002, 21_001, 21_000]],
])('sidecars keep their automatic ports in a restart after which %s', async (_, after, ports) => {
  await reload(await start(sidecarsAt({ b: 0 })), sidecarsAt({ a: 0, b: 0 }))
  const agent = await restart(sidecarsAt(after))
  expect(Object.keys(after).map((name) => agent.services().get(`${name}-sidecar-proxy`)?.port)).toEqual(ports)
  await running.pop()?.stop()
  expect(readdirSync(join(dataDir, 'sidecar-ports'))).toHaveLength(ports.length)
})

test('ports are saved once their directory can be created, if that failed at the start', async () => {
  const folder = join(dataDir, 'sidecar-ports')
  writeFileSync(folder, '')
  const agent = await start(sidecarsAt({ a: 0 }))
  rmSync(folder)
  await reload(agent, sidecarsAt({ a: 0, b: 0 }))
  await running.pop()?.stop()
  expect(readdirSync(folder)).toHaveLength(2)
})
