/** The leader's side of second probes, with a manual clock. The test speaks for the servers. */
import { randomUUID } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../../src/domain/metrics.ts'
import { Coordinator } from '../../../src/features/cluster-services/checks/coordinator.ts'
import { JobBoard } from '../../../src/features/cluster-services/checks/job-board.ts'
import { shareAmong } from '../../../src/features/cluster-services/checks/sharing.ts'
import { StatusWriter } from '../../../src/features/cluster-services/checks/status-writer.ts'
import { usualChecks as settings } from '../../agent/local/builders.ts'
import { clusterWorld } from './world.ts'

const host = '10.1.0.7'
type Peer = 'reaches' | 'fails' | 'is silent'

/** One critical check, whose own server fails and asks for the removal. */
async function disputed(peers: Peer[]) {
  const world = await clusterWorld()
  const { registry, clock } = world
  await world.register('a', host, { Check: { TCP: `${host}:1`, Interval: '1h' } })
  registry.newId = randomUUID
  const board = new JobBoard(registry.state, clock)
  onTestFinished(board.start())
  const writer = new StatusWriter({ registry, board, settings, log, metrics })
  const coordinator = new Coordinator({ registry, board, writer, clock })
  await world.pass(500)
  const [job] = board.jobs.values()
  const names = ['s0', 's1', 's2'].slice(0, peers.length + 1)
  const own = shareAmong(names)(job?.key ?? '')
  const others = names.filter((name) => name !== own)
  const result = { Node: host, CheckID: 'service:a', Index: job?.check.modifyIndex ?? 0, Output: '' }
  const serve = async (seconds: number, IsOverdue: boolean): Promise<void> => {
    for (let second = 0; second < seconds && world.nodes().length > 0; second++) {
      for (const Server of names) {
        const peer = peers[others.indexOf(Server)]
        const roster = await coordinator.notePresence({ Server, IsFailing: false })
        const Status = peer === 'reaches' ? 'passing' : 'critical'
        const asked = peer === 'is silent' ? [] : peer ? roster.Repeats : roster.Runs
        await coordinator.accept({
          Server,
          Results: peer || second === 0 ? [] : [{ ...result, Status, IsOverdue }],
          Runs: asked.map(({ ID }) => ({ ID, Status, Output: '' })),
        })
      }
      await world.pass(1_000)
    }
  }
  return { world, serve, own, conditions: () => coordinator.conditions() }
}

test.each<[Peer[], boolean]>([
  [[], true],
  [['fails'], true],
  [['fails', 'is silent'], true],
  [['fails', 'reaches'], false],
  [['is silent'], false],
])('with other servers %j, the instance is removed: %s', async (peers, isRemoved) => {
  const { world, serve } = await disputed(peers)
  await serve(80, true)
  expect(world.nodes()).toEqual(isRemoved ? [] : [host])
})

test('a disagreement is a condition for as long as it lasts, and then the instance can go', async () => {
  const peers: Peer[] = ['reaches']
  const { world, serve, own, conditions } = await disputed(peers)
  await serve(15, false)
  expect(conditions()).toEqual([
    { code: 'probes-disagree', message: expect.stringContaining(`fails on ${own}`) },
  ])
  peers[0] = 'fails'
  await serve(35, false)
  expect([conditions(), world.nodes()]).toEqual([[], [host]])
  await serve(5, true)
  expect(world.nodes()).toEqual([])
})
