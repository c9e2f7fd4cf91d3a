/** Lone confirmations bypass the reader of a stream. */
import { expect, onTestFinished, test } from 'vitest'
import { streamRequest } from '../../../src/features/cache/protocol.ts'
import { outdatedMs } from '../../../src/ports/request.ts'
import { tokens } from '../../support/access-control.ts'
import { TestHost } from './world.ts'

const reads = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'

async function openStream({ hasSlowLookups = false } = {}) {
  const { access, set } = tokens({ secret: reads })
  const slowCallers = { of: async (secret: string) => access.callers.of(secret) }
  const host = new TestHost({ access: hasSlowLookups ? { ...access, callers: slowCallers } : access })
  const request = streamRequest({ subjects: [['service:web', '']] }, 'secret')
  onTestFinished(() => request.cancellation.cancel())
  const { stream, onShortPath } = await host.reached.api(request)
  const state = { hasRoom: true, isEnded: false }
  const sent: string[] = []
  const note = (path: string, chunk: Buffer) =>
    sent.push(`${path} ${chunk.includes('"change"') ? 'change' : 'confirm'}`)
  onShortPath!((chunk) => state.hasRoom && note('short', chunk) > 0)
  void (async () => {
    for await (const chunk of stream!) note('reader', chunk)
    state.isEnded = true
  })()
  const sentIn = async (ms: number) => {
    await host.pass(ms)
    return sent.splice(0)
  }
  await sentIn(0)
  return { server: host.reached, set, state, sentIn }
}

test('confirmations take the short path, and changes that of the reader', async () => {
  const { server, sentIn } = await openStream()
  expect(await sentIn(2_000)).toEqual(['short confirm', 'short confirm'])
  server.register('web')
  expect(await sentIn(1_300)).toEqual(['reader change', 'short confirm'])
})

test('on a full connection, the reader gets the confirmation', async () => {
  const { state, sentIn } = await openStream()
  state.hasRoom = false
  expect(await sentIn(1_000)).toEqual(['reader confirm'])
})

test.each([undefined, 'node_prefix "" { policy = "read" }'])(
  'with the rules %j, the stream ends unconfirmed',
  async (rules) => {
    const { set, state, sentIn } = await openStream()
    set('secret', rules)
    expect(await sentIn(1_000)).toEqual([])
    expect(state.isEnded).toBe(true)
  },
)

test('a revoked token gets no confirmation while its lookup is pending', async () => {
  const { set, state, sentIn } = await openStream({ hasSlowLookups: true })
  set('secret', undefined)
  expect(await sentIn(1_000)).toEqual([])
  expect(state.isEnded).toBe(true)
})

test('a server that has lost touch with the leader ends the stream, instead of confirming it', async () => {
  const { server, state, sentIn } = await openStream()
  await sentIn(outdatedMs)
  server.loseLeader(outdatedMs + 1)
  expect(await sentIn(500)).toEqual([])
  expect(state.isEnded).toBe(true)
})
