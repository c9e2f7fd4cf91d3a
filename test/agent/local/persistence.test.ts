import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { CheckAction } from '../../../src/ports/local-services.ts'
import { type Fields, type Logger, silentLogger } from '../../../src/base/logger.ts'
import { aDefinition, aService, aWorld, ttl } from './builders.ts'
import { MemoryCatalog } from './memory-catalog.ts'

let dataDir: string

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'proconsul-local-'))
})

afterEach(() => rm(dataDir, { recursive: true, force: true }))

const http: CheckAction = {
  kind: 'http',
  url: 'http://127.0.14.1:1/',
  method: 'GET',
  headers: { accept: ['text/plain'] },
  body: '',
  intervalMs: 10_000,
  timeoutMs: 1_000,
  followsRedirects: true,
  tls: { serverName: '', skipVerify: false },
}

test('a repeated registration writes no file, and a changed one does', async () => {
  const { agent } = await aWorld(dataDir)
  const folder = join(dataDir, 'services')
  // Each write creates a new file, which replaces the old one.
  const saved = async (tags: readonly string[]): Promise<number> => {
    await agent.registerService(aService('web', { tags }), [], false)
    const [name = ''] = await readdir(folder)
    return (await stat(join(folder, name))).mtimeMs
  }
  const first = await saved(['a'])
  expect(await saved(['a'])).toBe(first)
  expect(await saved(['b'])).not.toBe(first)
  await agent.deregisterService('web')
  expect(await readdir(folder)).toEqual([])
  await saved(['b'])
  expect(await readdir(folder)).toHaveLength(1)
  await agent.stop()
})

describe('a restart', () => {
  test('brings back services, checks, their state and maintenance', async () => {
    const before = await aWorld(dataDir)
    before.agent.start()
    const service = aService('web', {
      tags: ['a'],
      meta: { x: 'y' },
      taggedAddresses: { wan: { address: '::1', port: 2 } },
    })
    const checks = [aDefinition(http), aDefinition(ttl(60_000), { id: 'alive' })]
    await before.agent.registerService(service, checks, false)
    await before.agent.setMaintenance(undefined, 'new disks')
    before.agent.updateCheck('alive', 'warning', 'so so')
    await before.agent.stop()
    const after = await aWorld(dataDir)
    expect(after.agent.services()).toEqual(before.agent.services())
    expect(after.agent.checks()).toEqual(before.agent.checks())
  })

  test('does not run script checks that are no longer allowed, and reports the reason', async () => {
    const before = await aWorld(dataDir, { checks: { scripts: 'all' } })
    const script = { kind: 'script', args: ['true'], intervalMs: 1_000, timeoutMs: 1_000 } as const
    await before.agent.registerCheck(aDefinition(script, { name: 'program', status: 'passing' }))
    await before.agent.stop()
    const after = await aWorld(dataDir, { checks: { scripts: 'files' } })
    after.agent.start()
    await after.clock.advanceUntil(() => after.agent.checks().get('program')?.status === 'critical')
    expect(after.agent.checks().get('program')?.output).toMatch(/^Scripts are disabled on this agent/)
    await after.agent.stop()
  })

  test('drops deregistered services and checks', async () => {
    const before = await aWorld(dataDir)
    await before.agent.registerService(aService('web'), [aDefinition(ttl(60_000))], false)
    await before.agent.registerCheck(aDefinition(ttl(60_000), { name: 'node' }))
    await before.agent.deregisterService('web')
    await before.agent.deregisterCheck('node')
    await before.agent.stop()
    const { agent } = await aWorld(dataDir)
    expect(agent.services().size + agent.checks().size).toBe(0)
  })

  test.each([
    ['keeps its status until then', 19_999, 'passing'],
    ['is critical after it', 20_000, 'critical'],
  ])('does not move the deadline of a TTL check: it %s', async (_what, laterMs, status) => {
    const before = await aWorld(dataDir)
    before.agent.start()
    await before.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    before.agent.updateCheck('alive', 'passing', 'fine')
    await before.agent.stop()
    // 40 s pass without an agent.
    const after = await aWorld(dataDir, { wallNowMs: () => 1_040_000 })
    after.agent.start()
    after.clock.advance(laterMs)
    expect(after.agent.checks().get('alive')?.status).toBe(status)
    await after.agent.stop()
  })

  test('does not publish old output after enabling discard_check_output', async () => {
    const before = await aWorld(dataDir)
    await before.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    before.agent.updateCheck('alive', 'passing', 'secret')
    await before.agent.stop()
    const { agent } = await aWorld(dataDir, { checks: { discardOutput: true } })
    expect(agent.checks().get('alive')).toMatchObject({ status: 'passing', output: '' })
  })

  test('does not hold a TTL against a check that has none any more', async () => {
    const alive = (action: CheckAction) => ({
      services: [],
      checks: [aDefinition(action, { name: 'alive' })],
    })
    const before = await aWorld(dataDir, { definitions: alive(ttl(60_000)) })
    before.agent.start()
    before.agent.updateCheck('alive', 'passing', 'fine')
    await before.agent.stop()
    const after = await aWorld(dataDir, { definitions: alive(http), wallNowMs: () => 2_000_000 })
    expect(after.agent.checks().get('alive')).toMatchObject({ status: 'passing', output: 'fine' })
  })

  test('that ends before anything ran gives a TTL check no more time', async () => {
    const definitions = { services: [], checks: [aDefinition(ttl(60_000), { name: 'alive' })] }
    const before = await aWorld(dataDir)
    before.agent.start()
    await before.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    before.agent.updateCheck('alive', 'passing', 'fine')
    await before.agent.stop()
    await (await aWorld(dataDir, { definitions })).agent.stop()
    const after = await aWorld(dataDir, { definitions, wallNowMs: () => 2_000_000 })
    expect(after.agent.checks().get('alive')?.status).toBe('critical')
  })

  test('never shows the cluster a TTL check that ran out meanwhile as passing', async () => {
    const memory = new MemoryCatalog()
    const before = await aWorld(dataDir, { memory })
    before.agent.start()
    await before.agent.registerCheck(aDefinition(ttl(60_000), { name: 'alive' }))
    before.agent.updateCheck('alive', 'passing', 'fine')
    await before.agent.stop()
    const after = await aWorld(dataDir, { memory, wallNowMs: () => 2_000_000 })
    const output = 'TTL expired (last output before timeout follows): fine'
    expect(after.agent.checks().get('alive')).toMatchObject({ status: 'critical', output })
    memory.writes.length = 0
    after.agent.start()
    await after.clock.advanceUntil(() => memory.checks.get('alive')?.['Status'] === 'critical')
    expect(JSON.stringify(memory.writes)).not.toContain('"passing"')
    await after.agent.stop()
  })
})

test('acknowledged registrations survive kill -9', async () => {
  const script = join(import.meta.dirname, 'register-and-wait.ts')
  const child = spawn(process.execPath, [script, dataDir], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(child, 'exit')
  const [said] = (await Promise.race([once(child.stdout, 'data'), ended])) as [unknown]
  expect(String(said)).toBe('registered')
  child.kill('SIGKILL')
  await ended
  const { agent } = await aWorld(dataDir)
  expect([...agent.services().keys()]).toEqual(['web'])
  expect(agent.checks().get('alive')).toMatchObject({ status: 'passing', output: 'fine' })
})

test('damaged files are set aside by name, those of a newer release are left alone, the others count', async () => {
  const before = await aWorld(dataDir)
  await before.agent.registerService(aService('web'), [], false)
  await before.agent.stop()
  await writeFile(join(dataDir, 'services', 'torn.json'), '{"Service":{"ID":"d')
  const newer = join(dataDir, 'checks', 'newer.json')
  await writeFile(newer, '{"Check":{"CheckID":"x"},"action":{"kind":"quantum"}}')
  const warned: Fields[] = []
  const log: Logger = {
    ...silentLogger,
    warn: (_sentence, fields = {}) => warned.push(fields),
    child: () => log,
  }
  const { agent } = await aWorld(dataDir, { log })
  expect([...agent.services().keys()]).toEqual(['web'])
  expect(warned).toEqual([{ file: join(dataDir, 'services', 'torn.json.damaged') }, { file: newer }])
  expect(await readFile(newer, 'utf8')).toContain('quantum')
  expect(await readdir(join(dataDir, 'services'))).toContain('torn.json.damaged')
})

test('a check whose service was not saved any more is dropped for good', async () => {
  const before = await aWorld(dataDir)
  await before.agent.registerService(aService('web'), [aDefinition(ttl(60_000))], false)
  await before.agent.stop()
  await rm(join(dataDir, 'services'), { recursive: true })
  const after = await aWorld(dataDir)
  await after.agent.stop()
  expect(after.agent.checks().size).toBe(0)
  expect(await readdir(join(dataDir, 'checks'))).toEqual(['states'])
})

test('a registration that cannot be saved is not acknowledged', async () => {
  const { agent } = await aWorld(dataDir)
  await rm(dataDir, { recursive: true })
  await expect(agent.registerService(aService('web'), [], false)).rejects.toThrow(
    /"web" could not be saved.*ENOENT/,
  )
})
