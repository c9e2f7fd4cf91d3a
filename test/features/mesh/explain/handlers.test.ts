/** What one explanation may cost an agent whose API does not answer. */
import { expect, test } from 'vitest'
import { callOf } from '../../../../src/api/call.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import type { AgentConfig } from '../../../../src/config/config.ts'
import { explainConnection, runningPerTokenMax } from '../../../../src/features/mesh/explain/handlers.ts'
import { apiRequest, type ApiRequest } from '../../../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../../../src/ports/route.ts'
import { load } from '../../../config/loading.ts'

function silentAgent() {
  const asked: ApiRequest[] = []
  const timers = new Set<() => void>()
  const after: Clock['after'] = (_, run) => (timers.add(run), () => void timers.delete(run))
  const context = {
    api: Promise.resolve((request: ApiRequest) => (asked.push(request), new Promise<never>(() => {}))),
    config: load('-dev').config as AgentConfig,
    clock: { after } as Clock,
    members: () => [],
    running: [],
  }
  function ask(token: string) {
    const target = '/v1/agent/connect/explain?source=web&destination=db'
    const request = {
      ...apiRequest('GET', target),
      headers: { 'x-consul-token': token },
      route: { pattern: '' },
    }
    return { reply: explainConnection(context, callOf(request as unknown as ClassifiedRequest)), ...request }
  }
  return { asked, timers, context, ask }
}

test('at the deadline the verdict is unknown, and all reads and timers have ended', async () => {
  const { asked, timers, ask } = silentAgent()
  const { reply } = ask('a')
  const [deadline] = timers
  deadline?.()
  expect(JSON.parse((await reply).body.toString())).toMatchObject({ Verdict: 'unknown' })
  expect(asked.length).toBeGreaterThan(0)
  expect(
    asked.every(({ cancellation, headers }) => cancellation.cancelled && headers['x-consul-token'] === 'a'),
  ).toBe(true)
  expect(timers.size).toBe(0)
})

test('one token cannot take all places, and a client that leaves frees its own', async () => {
  const { context, ask } = silentAgent()
  const all = Array.from({ length: runningPerTokenMax }, () => ask('a'))
  await expect(ask('a').reply).rejects.toMatchObject({ status: 429 })
  all.push(ask('b'))
  for (const { cancellation } of all) cancellation.cancel()
  expect(await Promise.all(all.map(async ({ reply }) => (await reply).status))).toEqual(all.map(() => 200))
  expect(context.running).toEqual([])
})
