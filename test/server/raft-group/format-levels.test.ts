import { expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { FormatLevels } from '../../../src/server/raft-group/format-levels.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import type { RaftServer, RaftStatus } from '../../../src/raft/index.ts'
import { decodeCommand } from '../../../src/state/index.ts'
import { aNode, Registry } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

const member = (name: string, format?: string, status: PoolMember['status'] = 'alive'): PoolMember =>
  serverMember(name, 'dc1', { status, tags: { id: name, ...(format && { format }) } })

/** The first of the group leads. */
function aCluster(group: readonly string[], ...members: readonly PoolMember[]) {
  const pool = new FakePool(...members)
  const servers = new ServerDirectory()
  servers.follow(pool.pool)
  const { store: state } = new Registry()
  const lines: string[] = []
  const note = (line: string): void => void lines.push(line)
  const log: Logger = { ...silentLogger, info: note, warn: note }
  const configuration = { servers: group.map((id) => ({ id, address: `${id}:8300`, voter: true })) }
  const raft: Partial<RaftServer> = {
    status: () => ({ id: group[0], role: 'leader', configuration }) as unknown as RaftStatus,
    propose: async (data) => {
      const index = state.applied + 1
      const result = state.apply(index, decodeCommand(data))
      state.flush()
      return { index, result }
    },
  }
  const clock = new ManualClock()
  const levels = new FormatLevels({ raft: raft as RaftServer, state, servers, clock, log })
  levels.follow()
  return { levels, pool, state, clock, lines }
}

test('the level rises when every server of the group supports it, also those that are down', async () => {
  const { levels, pool, state, lines } = aCluster(
    ['a', 'b', 'c'],
    member('a', '2'),
    member('b', '2', 'failed'),
  )
  await levels.raise()
  expect(state.formatLevel).toBe(1)
  pool.tell('join', member('c'))
  await levels.raise()
  expect(state.formatLevel).toBe(1)
  pool.tell('update', member('c', '2'))
  await levels.raise()
  expect(state.formatLevel).toBe(2)
  expect(lines).toEqual([expect.stringMatching(/^raised the format level to 2;/)])
})

test('nothing is logged where nothing keeps it down', async () => {
  const { levels, clock, lines } = aCluster(['a'], member('a', '2'))
  clock.advance(60_000)
  await levels.raise()
  expect(lines).toEqual([expect.stringMatching(/^raised the format level to 2;/)])
})

test('the servers that prevent a higher level are logged once, unless that ends soon', async () => {
  const { levels, pool, clock, lines } = aCluster(
    ['a', 'b', 'c'],
    member('a', '2'),
    member('b'),
    member('c', '1'),
  )
  for (const pauseMs of [1_000, 5_000, 5_000]) {
    await levels.raise()
    clock.advance(pauseMs)
  }
  expect(lines).toEqual(['the format level stays at 1 until these servers are upgraded: b, c'])
  pool.tell('update', member('b', '2'))
  await levels.raise()
  pool.tell('update', member('c', '2'))
  await levels.raise()
  expect(lines).toHaveLength(2)
})

test('no command is written below the floor, and its caller tries again', async () => {
  const { levels } = aCluster(['a'], member('a', String(floorLevel)))
  expect(() => levels.require(1)).toThrow(expect.objectContaining({ code: 'raft.not-leader' }))
  await levels.raise()
  levels.require(1)
})

test('features that need a higher level return an error with the servers to upgrade', () => {
  const [current, next] = [floorLevel, floorLevel + 1]
  const { levels, pool, state } = aCluster(['a', 'b', 'c'], member('a', `${next}`), member('b', `${current}`))
  state.apply(1, { type: 'raise-format-level', level: current })
  levels.require(current)
  expect(() => levels.require(next)).toThrow(
    `this needs format level ${next} on all servers, but the cluster has level ${current}: upgrade b, c:8300, or remove format_level`,
  )
  for (const name of ['b', 'c']) pool.tell('update', member(name, `${next}`))
  expect(() => levels.require(next)).toThrow('it will rise shortly; try again')
})

test('a server that cannot read the level is named with the way out', async () => {
  const { levels, pool, clock, lines } = aCluster(['a'], member('a', '2'))
  await levels.raise()
  pool.tell('join', member('old'))
  await levels.raise()
  clock.advance(5_000)
  await levels.raise()
  expect(lines.at(-1)).toMatch(/^not added to the Raft group: old\. The cluster has format level 2; install/)
})

test('a server that gossip has never seen is named as in the catalog', () => {
  const { levels, state } = aCluster(['a', 'b'], member('a', `${floorLevel + 1}`))
  const node = aNode({ id: 'b', name: 'server-b' })
  state.apply(1, { type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  state.apply(2, { type: 'raise-format-level', level: floorLevel })
  expect(() => levels.require(floorLevel + 1)).toThrow('upgrade server-b,')
})
