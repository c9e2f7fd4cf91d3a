import { expect, test } from 'vitest'
import { emptyReply } from '../../../src/api/replies.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../../src/ports/route.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { LevelFloor } from '../../../src/server/raft-group/level-floor.ts'
import { decodeCommand, type Command } from '../../../src/state/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** A follower with data of level 5. `end` ends its newest proposal. */
function aServer() {
  const [state, clock, changes] = [{ formatLevel: 5 }, new ManualClock(), new Listeners<[RaftStatus]>()]
  const proposed: Command[] = []
  let status = { role: 'follower', ready: false } as RaftStatus
  let outcome = Promise.withResolvers<never>()
  const raft = {
    status: () => status,
    onStatus: (listener: (status: RaftStatus) => void) => changes.add(listener),
    propose(data: Buffer) {
      proposed.push(decodeCommand(data))
      return (outcome = Promise.withResolvers()).promise
    },
  }
  const floor = new LevelFloor({ raft, state, clock, log: silentLogger })
  floor.start()
  const handled: number[] = []
  const handler = floor.untilReached(async () => (handled.push(state.formatLevel), emptyReply))
  const ask = (isWrite: boolean) =>
    handler({
      ...apiRequest('GET', '/'),
      route: { answeredBy: isWrite ? 'leader' : 'server' },
    } as ClassifiedRequest)
  async function become(role: string, ready: boolean): Promise<void> {
    changes.notify((status = { role, ready } as RaftStatus))
    await turn()
  }
  async function end(error?: Error): Promise<void> {
    await turn()
    if (error) outcome.reject(error)
    else outcome.resolve((state.formatLevel = floorLevel) as never)
    await turn()
  }
  return { proposed, handled, clock, ask, become, end }
}

test('a leader raises the level once it has applied its log, and tries again until that works', async () => {
  const { proposed, clock, become, end } = aServer()
  await become('leader', false)
  expect(proposed).toEqual([])
  await become('leader', true)
  await end(failure('raft.cannot-write', { reason: 'the disk is full' }))
  clock.advance(500)
  await end()
  clock.advance(500)
  await turn()
  expect(proposed).toEqual(Array(2).fill({ type: 'raise-format-level', level: floorLevel }))
  expect(clock.pending).toBe(0)
})

test('writes wait for one rise, and reads do not', async () => {
  const { proposed, handled, ask, end } = aServer()
  const writes = Promise.all([ask(true), ask(true)])
  await ask(false)
  await end()
  await writes
  expect([handled, proposed.length]).toEqual([[5, floorLevel, floorLevel], 1])
})

test('a write whose leader was lost during the rise has had no effect, so it can be sent again', async () => {
  const { handled, ask, end } = aServer()
  const reply = ask(true)
  await end(failure('raft.outcome-unknown'))
  expect([codeOf(await reply), handled]).toEqual(['raft.not-leader', []])
})
