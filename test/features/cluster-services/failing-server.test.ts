/** Two probing servers and their leader in one process. The guard of a server stands in for its network. */
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock as clock } from '../../../src/agent/system-clock.ts'
import { jsonReply } from '../../../src/api/replies.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Coordinator } from '../../../src/features/cluster-services/checks/coordinator.ts'
import { JobBoard } from '../../../src/features/cluster-services/checks/job-board.ts'
import { readPresence, readReport } from '../../../src/features/cluster-services/checks/messages.ts'
import { Prober } from '../../../src/features/cluster-services/checks/prober.ts'
import { StatusWriter } from '../../../src/features/cluster-services/checks/status-writer.ts'
import { presencePath } from '../../../src/features/cluster-services/routes.ts'
import type { ApiHandler } from '../../../src/ports/request.ts'
import { decodeBody } from '../../../src/records/decode.ts'
import { usualChecks as settings } from '../../agent/local/builders.ts'
import { eventually } from '../../support/eventually.ts'
import { clusterWorld } from './world.ts'

const hosts = 16

/** All checks aim at one listener of this test, and each guard decides whether its server gets there. */
async function twoServers() {
  const target = createServer((socket) => socket.destroy())
  await once(target.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void target.close())
  const world = await clusterWorld({ networks: ['10.1.0.0/16', '127.0.0.1/32'] })
  const { registry } = world
  const { port } = target.address() as AddressInfo
  const Check = { TCP: `127.0.0.1:${port}`, Interval: '1s' }
  for (let at = 0; at < hosts; at++) await world.register(`web-${at}`, `10.1.1.${at}`, { Check })
  registry.apply({ type: 'set-metadata', key: 'server-secret', value: 'secret' })
  const board = new JobBoard(registry.state, clock)
  const writer = new StatusWriter({ registry, board, settings, log, metrics })
  const coordinator = new Coordinator({ registry, board, writer, clock })
  const seen = { roster: '', failing: new Set<string>() }
  const ask: ApiHandler = async ({ path, body }) => {
    if (path !== presencePath)
      return jsonReply((await coordinator.accept(decodeBody(body, readReport))) ?? true)
    const presence = decodeBody(body, readPresence)
    if (presence.IsFailing) seen.failing.add(presence.Server)
    const roster = await coordinator.notePresence(presence)
    seen.roster = roster.Servers.join()
    return jsonReply(roster)
  }
  const reaching = new Set(['a', 'b'])
  const [a, b] = ['a', 'b'].map((nodeName) => {
    const guard = (address: string): boolean => address === '127.0.0.1' && reaching.has(nodeName)
    const prober = new Prober({
      registry,
      board,
      ask,
      guard,
      nodeName,
      settings,
      clock,
      random: seededRandom(1),
      metrics,
    })
    onTestFinished(prober.start())
    return prober
  }) as [Prober, Prober]
  onTestFinished(board.start())
  const allAre = (status: string): boolean =>
    world.checks().filter((each) => each.endsWith(status)).length === hosts
  await eventually('both probe', () => allAre('passing') && a.size > 0 && a.size + b.size === hosts)
  return { a, b, reaching, seen, allAre }
}

test('a server that reaches no target leaves its checks to the others, until it reaches one', async () => {
  const { a, b, reaching, seen, allAre } = await twoServers()
  reaching.delete('a')
  await eventually('the other corrects it', () => b.size === hosts && allAre('passing'))
  await eventually('it says so', () => a.conditions()[0]?.code === 'probes-failing')
  reaching.add('a')
  await eventually('it is back', () => seen.roster === 'a,b' && b.size < hosts)
  expect([a.conditions(), allAre('passing')]).toEqual([[], true])
}, 60_000)

test('if no server reaches the targets, they are critical, and all keep probing', async () => {
  const { a, b, reaching, seen, allAre } = await twoServers()
  reaching.clear()
  await eventually('both fail', () => seen.failing.size === 2 && seen.roster === 'a,b' && allAre('critical'))
  expect([...a.conditions(), ...b.conditions()]).toEqual([])
  reaching.add('b')
  await eventually('one is enough', () => seen.roster === 'b' && allAre('passing'))
}, 60_000)
