/** Podman speaks Docker's API, with other events. The mock sends those of Podman 4.3. */
import { expect, test } from 'vitest'
import { containerOf } from '../../../src/features/docker/container.ts'
import { PodmanPoll, pollMs } from '../../../src/features/docker/podman.ts'
import { compareEveryMs, requestTimeoutMs } from '../../../src/features/docker/watcher.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { anInspection, type Wishes } from './inspections.ts'
import { aHost, anAgent } from './world.ts'

const labels = { SERVICE_NAME: 'web', SERVICE_ID: 'a' }
const stopped = 'cause=stopped&output=the container a was stopped'

async function running(wishes: Wishes = {}) {
  const { engine } = await aHost()
  engine.isPodman = true
  const agent = await anAgent(engine)
  await agent.until(() => engine.asked.includes('/containers/json'))
  engine.set('a', { labels, ...wishes }, 'start')
  await agent.until(() => agent.catalog.services.has('a'))
  /** Fails if only the next comparison would bring it about. */
  const soon = async (reached: () => boolean): Promise<void> => {
    const lateMs = agent.clock.nowMs() + compareEveryMs / 2
    await agent.until(() => reached() || agent.clock.nowMs() > lateMs)
    expect(reached()).toBe(true)
  }
  return { engine, agent, soon }
}

test.each([false, true])(
  'services leave while a container stops, although no event says so; hidden: %s',
  async (isHidden) => {
    const { engine, agent, soon } = await running()
    engine.hidesStopping = isHidden
    engine.set('a', { labels, status: 'stopping' })
    await soon(() => agent.catalog.causes.length > 0)
    expect([agent.ids(), agent.catalog.causes]).toEqual([[], [stopped]])
  },
)

test('a late list of stopping containers does not count for one that has started again', async () => {
  const aRun = (startedAt: string) => containerOf(anInspection('a', { labels, startedAt }))
  const [clock, known, stopping] = [new ManualClock(), new Map([['id-a', aRun('first')]]), [] as string[]]
  let lists = 0
  const poll = new PodmanPoll({
    clock,
    async list() {
      known.set('id-a', aRun('second'))
      return ++lists === 1 ? [{ Id: 'id-a' }] : []
    },
    knownIds: () => known,
    inspect: () => {},
    onStopping: ({ startedAt }) => stopping.push(startedAt),
  })
  await clock.advanceUntil(() => lists > 1, pollMs)
  poll.stop()
  expect(stopping).toEqual([])
})

test.each([
  ['0', stopped],
  ['143', stopped],
  ['1', 'cause=crashed&output=the container a exited (exit code 1)&exit-code=1'],
  ['137', 'cause=crashed&output=the container a was killed (exit code 137)&exit-code=137'],
])('after a signal without a name, the exit code %s gives %s', async (containerExitCode, cause) => {
  const { engine, agent, soon } = await running()
  engine.emit('a', 'kill')
  engine.emit('a', 'die', { name: 'a', containerExitCode })
  await soon(() => agent.catalog.causes.length > 0)
  expect(agent.catalog.causes).toEqual([cause])
})

test('an event of a network names the container as its actor', async () => {
  const { engine, agent, soon } = await running()
  engine.set('a', { labels, networks: { other: '10.89.0.2' } })
  engine.emit('a', 'connect', { name: 'a' }, 'network')
  await soon(() => agent.local.services().get('a')?.address === '10.89.0.2')
})

test('a result of a HEALTHCHECK counts, although it is stored after its event', async () => {
  const { engine, agent, soon } = await running({ health: 'starting' })
  const inspections = (): number => engine.asked.filter((path) => path === '/containers/id-a/json').length
  const before = inspections()
  engine.emit('a', 'health_status')
  await agent.until(() => inspections() > before)
  engine.set('a', { labels, health: 'healthy' })
  await soon(() => agent.local.checks().get('docker:a')?.status === 'passing')
  const settled = inspections()
  const laterMs = agent.clock.nowMs() + 3 * pollMs
  await agent.until(() => agent.clock.nowMs() > laterMs)
  expect(inspections()).toBe(settled)
})

test('containers are followed although the stream of events has no head before its first event', async () => {
  const { engine } = await aHost()
  Object.assign(engine, { isPodman: true, holdsHead: true })
  engine.set('a', { labels })
  const agent = await anAgent(engine)
  await agent.clock.advanceUntil(() => engine.asked.includes('/events'), 1)
  agent.clock.advance(requestTimeoutMs)
  await agent.has('a')
  engine.set('a', { labels, status: 'stopping' })
  await agent.until(() => agent.catalog.causes.length > 0)
  expect(agent.catalog.causes).toEqual([stopped])
  engine.set('b', { labels: { ...labels, SERVICE_ID: 'b' } }, 'start')
  await agent.has('b')
})
