/** The catalog learns why a container has ended. */
import { expect, test } from 'vitest'
import { signalNumber } from '../../../src/features/docker/container.ts'
import { crashesMax } from '../../../src/features/docker/crashes.ts'
import { stopEventMsMax, stoppingMsMin } from '../../../src/features/docker/watcher.ts'
import type { MockEngine } from './mock-engine.ts'
import { aHost, anAgent } from './world.ts'

const labels = { SERVICE_NAME: 'web', SERVICE_ID: 'a' }
const stopped = 'cause=stopped&output=the container a was stopped'
const crashed = (what: string, code: number): string =>
  `cause=crashed&output=the container a ${what} (exit code ${code})&exit-code=${code}`

type Agent = Awaited<ReturnType<typeof anAgent>>

/** The agent has seen the container `a` start. */
async function running() {
  const { engine, dataDir } = await aHost()
  const agent = await anAgent(engine, { dataDir })
  await agent.until(() => engine.asked.includes('/containers/json'))
  engine.set('a', { labels }, 'start')
  await agent.until(() => agent.catalog.services.has('a'))
  return { engine, agent, dataDir }
}

async function told({ catalog, until }: Agent): Promise<string | undefined> {
  await until(() => catalog.causes.length > 0)
  return catalog.causes.at(-1)
}

function exit(engine: MockEngine, exitCode: number): void {
  engine.set('a', { labels, status: 'exited', exitCode })
  engine.emit('a', 'die', { name: 'a', exitCode: String(exitCode) })
}

test.each([
  ['', 0, crashed('exited', 0)],
  ['1', 129, crashed('exited', 129)],
  ['', 137, crashed('was killed', 137)],
  ['9', 137, crashed('was killed', 137)],
  ['oom', 137, crashed('ran out of memory', 137)],
  ['oom', 1, crashed('exited', 1)],
  ['15', 1, stopped],
  ['15 9', 137, stopped],
])('after the events "%s", the exit code %i gives %s', async (events, exitCode, expected) => {
  const { engine, agent } = await running()
  for (const signal of events.split(' ').filter(Boolean))
    engine.emit('a', signal === 'oom' ? 'oom' : 'kill', { signal })
  exit(engine, exitCode)
  engine.emit('a', 'disconnect')
  // Events are read in order, so the agent has then seen the exit.
  engine.set('b', { labels: { ...labels, SERVICE_ID: 'b' } }, 'start')
  await agent.until(() => agent.ids().includes('b'))
  agent.clock.advance(stopEventMsMax)
  expect(await told(agent)).toBe(expected)
})

test.each([
  ['stop die', 0],
  ['die stop', 0],
  ['die disconnect stop', 130],
])(
  '"docker stop --signal" is no crash, with the events "%s" and the exit code %i',
  async (events, exitCode) => {
    const { engine, agent } = await running()
    engine.emit('a', 'kill', { signal: '2' })
    for (const event of events.split(' '))
      if (event === 'die') exit(engine, exitCode)
      else engine.emit('a', event)
    expect(await told(agent)).toBe(stopped)
  },
)

test('a crash after a reload is told, although the container restarts at once', async () => {
  const { engine, agent } = await running()
  engine.emit('a', 'kill', { signal: '1' })
  exit(engine, 1)
  engine.emit('a', 'start')
  expect(await told(agent)).toBe(crashed('exited', 1))
})

test('a container that restarts after a signal is registered again before the next comparison', async () => {
  const { engine, agent } = await running()
  const lists = (): number => engine.asked.filter((path) => path === '/containers/json').length
  const before = lists()
  engine.emit('a', 'kill', { signal: '1' })
  exit(engine, 1)
  engine.set('a', { labels: { ...labels, SERVICE_ID: 'restarted' } }, 'start')
  await agent.has('restarted')
  expect(lists()).toBe(before)
})

test.each([
  ['SIGTERM', 15],
  ['abrt', 6],
  ['SIGPWR', 30],
  ['SIGRTMIN', 34],
  ['SIGRTMIN+4', 38],
  ['RTMAX-1', 63],
  ['3', 3],
  ['SIGNONE', Number.NaN],
])('the stop signal %s is %d', (name, number) => expect(signalNumber(name)).toBe(number))

test.each([
  [0, stopped],
  [2, crashed('exited', 2)],
])(
  'a container that goes on for long after its stop signal, and exits with %i, gives %s',
  async (code, expected) => {
    const { engine, agent } = await running()
    engine.emit('a', 'kill', { signal: '15' })
    await told(agent)
    agent.catalog.causes.length = 0
    agent.clock.advance(stoppingMsMin)
    await agent.until(() => agent.catalog.services.has('a'))
    exit(engine, code)
    expect(await told(agent)).toBe(expected)
  },
)

test.each([
  ['exited', 0, stopped],
  ['exited', 143, stopped],
  ['restarting', 3, crashed('exited', 3)],
  ['paused', 0, 'cause=stopped&output=the container a was paused'],
])('an agent that finds a container %s with the code %i tells %s', async (status, exitCode, expected) => {
  const { engine, agent, dataDir } = await running()
  await agent.stop()
  engine.set('a', { labels, status, exitCode })
  expect(await told(await anAgent(engine, { dataDir, memory: agent.catalog }))).toBe(expected)
})

test('the cause outlasts an outage of the servers and a restart of the agent, and is told once', async () => {
  const { engine, agent, dataDir } = await running()
  agent.catalog.refusal = 'no leader'
  exit(engine, 7)
  await agent.has()
  await agent.stop()
  engine.remove('a')
  const next = await anAgent(engine, { dataDir, memory: agent.catalog })
  next.clock.advance(1_000)
  agent.catalog.refusal = undefined
  expect(await told(next)).toBe(crashed('exited', 7))
  await next.stop()
  agent.catalog.services.set('a', { ID: 'a', Service: 'web' })
  agent.catalog.causes.length = 0
  expect(await told(await anAgent(engine, { dataDir, memory: agent.catalog }))).toBe('')
})

test('a container that crashes before it is registered passes through the catalog as critical', async () => {
  const { engine } = await aHost()
  const agent = await anAgent(engine)
  await agent.until(() => engine.asked.includes('/containers/json'))
  engine.set('a', { labels, status: 'exited', networks: {} }, 'start')
  exit(engine, 1)
  expect(await told(agent)).toBe(crashed('exited', 1))
  expect(agent.catalog.writes.at(-2)?.body).toMatchObject({
    Service: { ID: 'a' },
    Checks: [{ Status: 'critical' }],
  })
  engine.set('a', { labels, startedAt: 'second' }, 'start')
  await agent.has('a')
  expect([...agent.local.checks().keys()]).toEqual([])
})

/** The container `a` starts and crashes while the servers do not answer. */
async function crashedUnseen() {
  const { engine, dataDir } = await aHost()
  const agent = await anAgent(engine, { dataDir })
  await agent.until(() => engine.asked.includes('/containers/json'))
  agent.catalog.refusal = 'no leader'
  engine.set('a', { labels }, 'start')
  await agent.has('a')
  exit(engine, 1)
  await agent.until(() => agent.local.checks().get('docker:a')?.status === 'critical')
  return { engine, agent, dataDir }
}

test('a crash waits for the catalog, however long the servers are away', async () => {
  const { agent } = await crashedUnseen()
  agent.clock.advance(5_000)
  await agent.until(() => true)
  agent.catalog.refusal = undefined
  expect(await told(agent)).toBe(crashed('exited', 1))
  expect(agent.ids()).toEqual([])
})

test('a crash that the catalog has not seen outlasts the agent and the container', async () => {
  const { engine, agent, dataDir } = await crashedUnseen()
  await agent.stop()
  engine.remove('a')
  agent.catalog.refusal = undefined
  const next = await anAgent(engine, { dataDir, memory: agent.catalog })
  expect(await told(next)).toBe('cause=crashed&output=the container a exited (exit code 1)')
})

test.each(['a', 'successor'])(
  'without servers, the running container %s takes the ID of a crash',
  async (name) => {
    const { engine, agent } = await crashedUnseen()
    engine.set(name, { labels, startedAt: 'second' }, 'start')
    await agent.until(() => agent.local.checks().size === 0)
    expect(agent.local.services().get('a')?.meta).toEqual({ 'proconsul-container': `id-${name}` })
  },
)

test('without servers, only the latest crashes are kept', async () => {
  const { engine, agent } = await crashedUnseen()
  for (let at = 0; at < crashesMax; at++) {
    engine.emit(`c${at}`, 'start')
    engine.emit(`c${at}`, 'die', { name: `c${at}`, exitCode: '1', SERVICE_NAME: 'web' })
  }
  await agent.until(() => agent.ids().length === crashesMax && !agent.ids().includes('a'))
})

test.each([
  [{ SERVICE_NAME: 'web' }, { ID: 'n1:a:0', Service: 'web' }],
  [
    { SERVICE_80_NAME: 'web', SERVICE_TAGS: 'blue' },
    { ID: 'n1:a:80', Service: 'web', Tags: ['blue'] },
  ],
])('the crash of a container that is deleted at once is told from its labels %o', async (given, Service) => {
  const { engine } = await aHost()
  const agent = await anAgent(engine)
  await agent.until(() => engine.asked.includes('/containers/json'))
  const oneOff = { SERVICE_NAME: 'migration', 'com.docker.compose.oneoff': 'True' }
  for (const [name, own] of [
    ['once', oneOff],
    ['a', given],
  ] as const) {
    engine.emit(name, 'start')
    engine.emit(name, 'die', { ...own, name, exitCode: '1' })
    engine.emit(name, 'destroy')
  }
  expect(await told(agent)).toBe(crashed('exited', 1))
  expect(agent.catalog.causes).toHaveLength(1)
  expect(agent.catalog.writes.at(-2)?.body).toMatchObject({ Service, Checks: [{ Status: 'critical' }] })
})
