/** An agent follows the containers of a mock engine. */
import { describe, expect, test, vi } from 'vitest'
import {
  compareEveryMs,
  requestTimeoutMs,
  retryMs,
  stoppingMsMin,
} from '../../../src/features/docker/watcher.ts'
import type { AgentTokens } from '../../../src/ports/agent-tokens.ts'
import { aService } from '../../agent/local/builders.ts'
import { aHost, anAgent, configOf } from './world.ts'

const withId = (id: string, more: Record<string, string> = {}) => ({
  labels: { SERVICE_NAME: 'web', SERVICE_ID: id, ...more },
})

/** One healthy container `a`, whose service has the ID `a`. */
async function running(options: Parameters<typeof anAgent>[1] = {}) {
  const { engine } = await aHost()
  engine.set('a', { ...withId('a'), health: 'healthy' })
  const agent = await anAgent(engine, options)
  await agent.has('a')
  return { engine, agent }
}

describe('a service follows its container', () => {
  test('from start to end, into the catalog', async () => {
    const { engine, agent } = await running()
    engine.set('b', {}, 'start')
    await agent.until(() => agent.catalog.services.has('n1:b:80'))
    engine.remove('a', 'die')
    await agent.until(() => !agent.catalog.services.has('a'))
    expect(agent.ids()).toEqual(['n1:b:80'])
    expect([...agent.local.checks().keys()]).toEqual([])
  })

  test('through changes of health, and a pause', async () => {
    const { engine, agent } = await running()
    const status = () => agent.local.checks().get('docker:a')?.status
    expect(status()).toBe('passing')
    engine.set('a', { ...withId('a'), health: 'unhealthy' }, 'health_status: unhealthy')
    await agent.until(() => status() === 'critical')
    engine.set('a', { ...withId('a'), status: 'paused' }, 'pause')
    await agent.has()
    engine.set('a', { ...withId('a'), health: 'healthy' }, 'unpause')
    await agent.until(() => status() === 'passing')
  })

  test('it leaves at the stop signal but not at others, and returns if the container goes on', async () => {
    const { engine, agent } = await running()
    engine.set('b', { ...withId('b'), stopSignal: 'SIGQUIT' }, 'start')
    await agent.has('a', 'b')
    engine.emit('a', 'kill', { signal: '1' })
    engine.emit('b', 'kill', { signal: '3' })
    await agent.has('a')
    engine.emit('b', 'health_status: healthy')
    engine.set('c', withId('c'), 'start')
    await agent.has('a', 'c')
    agent.clock.advance(stoppingMsMin)
    await agent.has('a', 'b', 'c')
  })

  test('a container follows the address of the one whose network it shares', async () => {
    const { engine, agent } = await running()
    engine.set('b', { ...withId('b'), mode: 'container:id-a', startedAt: '2026-01-01T00:00:00Z' }, 'start')
    await agent.has('a', 'b')
    expect(agent.local.services().get('b')?.address).toBe('172.17.0.2')
    engine.set('a', { ...withId('a'), networks: { other: '172.18.0.2' } }, 'connect')
    await agent.until(() => agent.local.services().get('b')?.address === '172.18.0.2')
    engine.set('a', { ...withId('a'), startedAt: '2026-01-02T00:00:00Z' }, 'start')
    await agent.has('a')
  })

  test('an answer from before the end of a container does not bring it back', async () => {
    const { engine, agent } = await running()
    engine.holds = /id-a/
    engine.emit('a', 'health_status: healthy')
    await agent.until(() => engine.held.length === 1)
    engine.remove('a', 'die')
    await agent.has()
    engine.held[0]?.()
    engine.set('b', withId('b'), 'start')
    await agent.until(() => agent.ids().includes('b'))
    expect(agent.ids()).toEqual(['b'])
  })

  test('the next comparison finds what lost events hid, and inspects nothing else', async () => {
    const { engine, agent } = await running()
    engine.set('b', withId('b'), 'start')
    await agent.has('a', 'b')
    engine.remove('b')
    engine.set('c', withId('c'))
    engine.asked.length = 0
    agent.clock.advance(compareEveryMs)
    await agent.has('a', 'c')
    expect(engine.asked).not.toContain('/containers/id-a/json')
  })

  test('a removed service returns, unless its labels let it expire', async () => {
    const { engine, agent } = await running()
    const expiring = withId('b', { SERVICE_CHECK_TTL: '5s', SERVICE_CHECK_DEREGISTER_AFTER: '1m' })
    engine.set('b', expiring, 'start')
    await agent.has('a', 'b')
    agent.clock.advance(60_000)
    void agent.local.deregisterService('a')
    await agent.has('a')
    expect(agent.ids()).toEqual(['a'])
    engine.set('b', { ...expiring, startedAt: 'second' }, 'start')
    await agent.has('a', 'b')
  })

  test('1,000 containers take one inspection each', { timeout: 60_000 }, async () => {
    const { engine } = await aHost()
    for (let at = 0; at < 1_000; at++) engine.set(`c${at}`, { health: 'healthy' })
    const agent = await anAgent(engine)
    await agent.until(() => agent.local.services().size === 1_000)
    expect(engine.asked.filter((path) => path.includes('id-'))).toHaveLength(1_000)
  })
})

describe('restarts', () => {
  async function afterFirstRun() {
    const { engine, dataDir } = await aHost()
    for (const name of ['a', 'b']) engine.set(name, { ...withId(name), health: 'healthy' })
    const first = await anAgent(engine, { dataDir })
    await first.has('a', 'b')
    // Saving this one waits for the files of the others.
    await first.local.registerService(aService('own'), [], false)
    await first.stop()
    return { engine, dataDir }
  }

  test('a restarted agent keeps its services until the engine answers, then changes only what differs', async () => {
    const { engine, dataDir } = await afterFirstRun()
    await engine.stop()
    engine.remove('b')
    engine.set('c', withId('c'))
    const agent = await anAgent(engine, { dataDir })
    const seen = new Set<unknown>()
    agent.local.onServicesChanged(() => seen.add(agent.local.checks().get('docker:a')?.status))
    await agent.until(() => agent.conditions().length > 0)
    expect(agent.conditions()).toEqual([
      { code: 'docker-unreachable', message: expect.stringContaining(engine.socketPath) },
    ])
    expect(agent.ids()).toEqual(['a', 'b', 'own'])
    await engine.start()
    await agent.has('a', 'c', 'own')
    expect([...seen]).toEqual(['passing'])
    expect(agent.conditions()).toEqual([])
  })

  test('an agent that no longer registers containers removes their services', async () => {
    const { engine, dataDir } = await afterFirstRun()
    expect((await anAgent(engine, { dataDir, isDisabled: true })).ids()).toEqual(['own'])
  })

  test('a restarted engine has every container inspected again', async () => {
    const { engine, agent } = await running()
    await engine.stop()
    await agent.until(() => agent.conditions().length > 0)
    expect(agent.ids()).toEqual(['a'])
    engine.set('a', { ...withId('a'), health: 'starting', ports: { '80/tcp': ['0.0.0.0:32768'] } })
    await engine.start()
    await agent.until(() => agent.local.services().get('a')?.port === 32_768)
    expect(agent.local.checks().get('docker:a')?.status).toBe('critical')
  })

  test('an engine that hangs changes nothing, and is asked again', async () => {
    const { engine, agent } = await running()
    engine.holds = /json/
    agent.clock.advance(compareEveryMs)
    await agent.until(() => engine.held.length === 1)
    agent.clock.advance(requestTimeoutMs)
    await agent.until(() => agent.conditions().length > 0)
    expect(agent.conditions()[0]?.message).toContain('no response within 10 s')
    expect(agent.local.checks().get('docker:a')?.status).toBe('passing')
    engine.holds = undefined
    engine.remove('a')
    agent.clock.advance(retryMs)
    await agent.has()
  })

  test('a container that cannot be inspected keeps its service, and delays no other', async () => {
    const { engine, agent } = await running()
    engine.holds = /id-a/
    engine.emit('a', 'rename')
    engine.set('b', withId('b'), 'start')
    await agent.has('a', 'b')
    agent.clock.advance(requestTimeoutMs)
    await agent.until(() => agent.warnings.length > 0)
    expect(agent.ids()).toEqual(['a', 'b'])
  })
})

describe('IDs', () => {
  test('a container replaces no other service, and gets the ID when it is free', async () => {
    const { engine, agent } = await running({ hcl: '' })
    await agent.reload('service { name = "file" }')
    await agent.local.registerService(aService('api'), [], false)
    for (const id of ['a', 'api', 'file'])
      engine.set(`new-${id}`, { labels: { SERVICE_NAME: 'new', SERVICE_ID: id } }, 'start')
    await agent.until(() => agent.warnings.length === 3)
    expect(agent.warnings.toSorted()).toEqual([
      'new-a: the ID "a" is taken by the container a; change or remove SERVICE_ID',
      'new-api: the ID "api" is taken by a service that was registered over the API; change or remove SERVICE_ID',
      'new-file: the ID "file" is taken by a service in a configuration file; change or remove SERVICE_ID',
    ])
    const names = () => agent.ids().map((id) => agent.local.services().get(id)?.name)
    expect(names()).toEqual(['web', 'api', 'file'])
    engine.remove('new-api', 'die')
    engine.remove('new-file', 'die')
    engine.remove('a', 'die')
    await agent.until(() => names()[0] === 'new')
    expect(names()).toEqual(['new', 'api', 'file'])
    expect(agent.warnings).toHaveLength(3)
  })

  test('a reloaded file takes an ID over, without the health of the container', async () => {
    const { agent } = await running()
    await agent.reload('service { name = "a" }')
    await agent.until(() => agent.local.checks().size === 0)
    expect(agent.local.services().get('a')?.name).toBe('a')
    await agent.reload('')
    await agent.until(() => agent.local.services().get('a')?.name === 'web')
  })

  test("registrator's service is taken over if it has the same ID, and named otherwise", async () => {
    const { engine, agent } = await running()
    for (const id of ['n1:b:80', 'other:c:80']) await agent.local.registerService(aService(id), [], false)
    for (const name of ['b', 'c']) engine.set(name, {}, 'start')
    await agent.until(
      () => agent.local.services().get('n1:b:80')?.name === 'web' && agent.warnings.length > 0,
    )
    expect(agent.warnings).toEqual([expect.stringMatching(/^c: registrator .* deregister -id=other:c:80"$/)])
    await agent.local.registerService(aService('n1:b:80'), [], false)
    engine.remove('b', 'die')
    await agent.has('a', 'n1:c:80', 'other:c:80')
  })
})

describe('settings', () => {
  test('services use docker.token, or else the token for files, also after a change', async () => {
    let fileToken = 'first'
    const tokens = {
      get: (purpose) => (purpose === 'config_file_service_registration' ? fileToken : ''),
    } as AgentTokens
    const { engine, agent } = await running({ tokens })
    const register = vi.spyOn(agent.local, 'registerService')
    const uses = (token: string) => agent.until(() => register.mock.calls.at(-1)?.[3] === token)
    engine.set('b', {}, 'start')
    await uses('first')
    fileToken = 'second'
    agent.clock.advance(compareEveryMs)
    await uses('second')
    await agent.reload('docker { token = "own" }')
    await uses('own')
  })

  test('a reload changes the address of the host', async () => {
    const { engine, agent } = await running()
    engine.set('b', { ...withId('b'), mode: 'host' }, 'start')
    await agent.has('a', 'b')
    await agent.reload('docker { host_address = "10.0.0.7" }')
    await agent.until(() => agent.local.services().get('b')?.address === '10.0.0.7')
    expect(() => configOf('docker { host_address = "0.0.0.0" }')).toThrow(
      'expected an IP address of the host',
    )
  })
})
