/** The age of an answer, whatever the link from the server does. */
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { nodesIn, TestHost } from './world.ts'

const web = '/v1/health/service/web?stale'
const stepMs = 500

/** Like a router, the link takes all that the server sends, and delivers each chunk after `delayMs`. */
function hostBehind(delayMs: (nowMs: number) => number): TestHost {
  const host = new TestHost()
  const { clock } = host
  host.reached.register('web', 'n0')
  host.link = (stream) => {
    const delivered = new PassThrough()
    const later = (run: () => void): void => {
      const ms = delayMs(clock.nowMs())
      if (ms === 0) run()
      else clock.after(ms, run)
    }
    const carry = async (): Promise<void> => {
      for await (const chunk of stream) later(() => delivered.write(chunk))
      later(() => delivered.end())
    }
    void carry()
    return delivered
  }
  return host
}

const ageAt = async (host: TestHost): Promise<number> =>
  Number((await host.get(web)).headers['X-Consul-Lastcontact'])

const growing = (nowMs: number): number => Math.min(7_000, Math.max(0, 0.6 * (nowMs - 2_000)))

test.each([
  ['grows to 7 s', growing],
  ['jumps to 7 s', (nowMs: number) => (nowMs < 2_000 ? 0 : 7_000)],
  ['creeps up', (nowMs: number) => Math.floor(nowMs / 10)],
  ['is always 0.8 s', () => 800],
])('no answer is older than it says behind a delay that %s', async (_, delayMs) => {
  const host = hostBehind(delayMs)
  /** By the number of the node. */
  const addedAtMs = [0]
  for (let node = 1; node <= 80; node++) {
    host.reached.register('web', `n${node}`)
    addedAtMs.push(host.clock.nowMs())
    await host.pass(stepMs)
    for (const target of [web, `${web}&max_stale=2s`]) {
      const answer = await host.get(target)
      const outdatedMs = host.clock.nowMs() - (addedAtMs[nodesIn(answer).length] ?? Infinity)
      const ageMs = Number(answer.headers['X-Consul-Lastcontact'])
      expect(ageMs).toBeGreaterThanOrEqual(outdatedMs)
      if (target !== web) expect(ageMs).toBeLessThanOrEqual(2_000)
    }
  }
})

test('the age is low again as soon as the queue is gone', async () => {
  let delayMs = 0
  const host = hostBehind(() => delayMs)
  await host.get(web)
  for (; delayMs < 3_000; delayMs += 500) await host.pass(stepMs)
  expect(await ageAt(host)).toBeGreaterThan(1_500)
  for (; delayMs > 0; delayMs -= 250) await host.pass(stepMs)
  await host.pass(1_000)
  expect(await ageAt(host)).toBeLessThan(1_000)
})

/** Keeps reading, so that the entry stays. */
async function readFor(host: TestHost, durationMs: number): Promise<void> {
  for (let left = durationMs; left > 0; left -= 5_000) {
    await host.get(web)
    await host.pass(5_000)
  }
}

test('a stream whose request was slow is opened again, which corrects the ages', async () => {
  const host = hostBehind(() => 0)
  await readFor(host, 20_000)
  host.requestDelayMs = 3_000
  host.connect(host.server)
  await host.pass(4_000)
  host.requestDelayMs = 0
  expect(await ageAt(host)).toBeGreaterThanOrEqual(3_000)
  await host.pass(11_000)
  expect(await ageAt(host)).toBeLessThan(1_000)
})

test('on a link that stays slow, the stream is opened ever more rarely', async () => {
  const host = hostBehind(() => 800)
  await readFor(host, 100_000)
  host.opened.length = 0
  await readFor(host, 200_000)
  expect(host.opened.length).toBeLessThanOrEqual(2)
})
