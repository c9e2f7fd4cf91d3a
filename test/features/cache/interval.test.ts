/** A server with many hosts confirms their idle streams less often. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { configuredAgeMsMax } from '../../../src/features/cache/client.ts'
import { Offer } from '../../../src/features/cache/client/offer.ts'
import { streamRequest, type Confirmation } from '../../../src/features/cache/protocol.ts'
import { intervalFor } from '../../../src/features/cache/server/schedule.ts'
import { schema } from '../../../src/features/features.ts'
import { tokens } from '../../support/access-control.ts'
import { expectBetween } from '../../support/between.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { nodesIn, TestHost, type Answered, type HostSettings, type TestServer } from './world.ts'

const hosts = (count: number, offerMs = 2_800): number[] => Array<number>(count).fill(offerMs)

test.each([
  ['2,000 hosts', hosts(2_000), 1_000],
  ['2,001 hosts', hosts(2_001), 1_300],
  ['2,400 hosts', hosts(2_400), 1_300],
  ['3,334 hosts', hosts(3_334), 1_900],
  ['5,000 hosts', hosts(5_000), 2_800],
  ['20,000 hosts', hosts(20_000), 2_800],
  ['3,000 hosts of which a third offers nothing', [...hosts(2_000), ...hosts(1_000, 1_000)], 2_500],
  ['3,000 hosts that offer little', hosts(3_000, 1_200), 2_800],
])('the interval for %s', (_, offersMs, intervalMs) => expect(intervalFor(offersMs)).toBe(intervalMs))

test.each([
  ['', 2_800],
  ['discovery_max_stale = "3s"', 2_500],
  ['dns_config { max_stale = "2s" }', 1_500],
  ['dns_config { max_stale = "2s", allow_stale = false }', 2_800],
  ['acl { enabled = true, token_ttl = "2s" }', 1_500],
  ['acl { enabled = true, token_ttl = "1s" }', undefined],
  ['acl { token_ttl = "1s" }', 2_800],
])('the offer of an agent with the settings %j', (hcl, offerMs) => {
  const { config } = loadConfig(['-data-dir=/data', `-hcl=${hcl}`], { name: 'n1', addresses: [] }, schema)
  expect(new Offer(new ManualClock(), () => configuredAgeMsMax(config!)).ms).toBe(offerMs)
})

/** Returns the function that takes them away again. */
function addHosts(server: TestServer, count: number): () => void {
  const added = hosts(count).map((offerMs) => server.hosts.add({ offerMs } as never, {}))
  return () => added.forEach(({ remove }) => remove())
}

const web = '/v1/health/service/web?stale'
const ageOf = ({ headers }: Answered): number => Number(headers['X-Consul-Lastcontact'])
const confirmationsIn = (text: string): Confirmation[] =>
  text.split('\n').flatMap((line) => (line.startsWith('{"confirm"') ? JSON.parse(line).confirm : []))

async function busyServer(settings: HostSettings = {}, { others = 6_000, secret = '' } = {}) {
  const host = new TestHost(settings)
  onTestFinished(() => host.cache.stop())
  const removeOthers = addHosts(host.reached, others)
  host.reached.register('web')
  await host.get(web, secret)
  await host.pass(6_000)
  /** The answers of ten seconds. */
  const poll = async (target = web, headers = {}): Promise<Answered[]> => {
    const answers: Answered[] = []
    for (let round = 0; round < 100; round++) {
      answers.push(await host.get(target, secret, headers))
      await host.pass(100)
    }
    return answers
  }
  const oldestOfPolls = async (target?: string): Promise<number> =>
    Math.max(...(await poll(target)).map(ageOf))
  const untilConfirmed = async (): Promise<void> => {
    for (const { length } = host.received; host.received.length === length;) await host.pass(100)
  }
  return { host, poll, oldestOfPolls, untilConfirmed, removeOthers }
}

test('an idle stream stays open and confirmed, and its answers tell their age', async () => {
  const { host, poll } = await busyServer()
  const opened = host.opened.length
  host.received = ''
  const answers = await poll()
  expectBetween(confirmationsIn(host.received).length, 3, 4)
  expect(Math.max(...answers.map(ageOf))).toBe(2_600)
  expect(new Set(answers.map(({ headers }) => headers['X-Consul-Knownleader']))).toEqual(new Set(['true']))
  await host.pass(60_000)
  expect([host.opened.length, host.forwarded]).toEqual([opened, []])
})

test('with few hosts, confirmations are as frequent as ever, and a strict reader opens no stream', async () => {
  const { host, oldestOfPolls } = await busyServer({}, { others: 1_999 })
  const opened = host.opened.length
  expect(await oldestOfPolls(`${web}&max_stale=2s`)).toBeLessThan(1_000)
  expect(host.received).not.toContain('intervalMs')
  expect(host.opened).toHaveLength(opened)
})

test.each([undefined, 'soon', -5])(
  'an agent whose offer is %s is confirmed every second',
  async (offerMs) => {
    const { host } = await busyServer()
    const { stream } = await host.reached.api(streamRequest({ subjects: [], offerMs: offerMs as never }))
    let text = ''
    void (async () => {
      for await (const chunk of stream!) text += chunk.toString()
    })()
    await host.pass(9_000)
    expect(confirmationsIn(text).length).toBeGreaterThanOrEqual(10)
  },
)

test('a longer interval applies only after its announcement, and a shorter one at once', async () => {
  const { host, untilConfirmed } = await busyServer({}, { others: 0 })
  const removeOthers = addHosts(host.reached, 6_000)
  const gaps: string[] = []
  for (let round = 0; round < 9; round++) {
    const [promisedMs, sinceMs] = [
      confirmationsIn(host.received).at(-1)?.intervalMs ?? 1_000,
      host.clock.nowMs(),
    ]
    if (round === 5) removeOthers()
    await untilConfirmed()
    expect(host.clock.nowMs() - sinceMs).toBeLessThanOrEqual(promisedMs)
    gaps.push(host.clock.nowMs() - sinceMs > 2_000 ? 'long' : 'short')
  }
  expect(gaps.join(' ')).toMatch(/^(short )+(long )+short short short short$/)
})

test('a change arrives at once', async () => {
  const { host, untilConfirmed } = await busyServer()
  await untilConfirmed()
  host.reached.register('web', 'n2')
  await host.pass(20)
  expect(nodesIn(await host.get(web))).toEqual(['n1', 'n2'])
})

test('a revoked token is refused within a second', async () => {
  const { access, set } = tokens({
    secret: 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  })
  const { host, untilConfirmed } = await busyServer({ access }, { secret: 'secret' })
  await untilConfirmed()
  set('secret', undefined)
  await host.pass(1_000)
  expect((await host.get(web, 'secret')).status).toBe(403)
})

test('a frozen server leaves the entry unconfirmed two seconds after the confirmation was due', async () => {
  const { host, untilConfirmed } = await busyServer()
  await untilConfirmed()
  host.isFrozen = true
  await host.pass(4_700)
  expect((await host.get(web)).headers).toMatchObject({
    'X-Consul-Knownleader': 'true',
    'X-Consul-Lastcontact': '4700',
  })
  await host.pass(100)
  expect((await host.get(web)).headers).toMatchObject({ 'X-Consul-Knownleader': 'false' })
})

test('a host that has offered nothing does not wait for the interval that its frozen server would like', async () => {
  const { host, untilConfirmed } = await busyServer()
  host.configuredAgeMs = 1_000
  await host.pass(1_000)
  await untilConfirmed()
  host.isFrozen = true
  await host.pass(3_000)
  expect((await host.get(web)).headers).toMatchObject({ 'X-Consul-Knownleader': 'false' })
})

test('a confirmation that has waited in a buffer does not make the entry look fresh', async () => {
  const { host, untilConfirmed } = await busyServer()
  await untilConfirmed()
  const buffer = Promise.withResolvers<void>()
  host.buffered = buffer.promise
  await host.pass(4_000)
  buffer.resolve()
  await host.pass(0)
  expect(ageOf(await host.get(web))).toBeGreaterThanOrEqual(1_300)
})

test('with few hosts, a delay of two seconds still counts', async () => {
  const { host, untilConfirmed } = await busyServer({}, { others: 0 })
  await untilConfirmed()
  const buffer = Promise.withResolvers<void>()
  host.buffered = buffer.promise
  await host.pass(2_500)
  buffer.resolve()
  await host.pass(0)
  expect(ageOf(await host.get(web))).toBeGreaterThanOrEqual(1_500)
})

test('a change that was delayed for less than the interval does not look fresh either', async () => {
  const { host, untilConfirmed } = await busyServer()
  await untilConfirmed()
  const buffer = Promise.withResolvers<void>()
  host.buffered = buffer.promise
  host.reached.register('web', 'n2')
  await host.pass(2_500)
  buffer.resolve()
  await host.pass(0)
  const answer = await host.get(web)
  expect([nodesIn(answer), ageOf(answer)]).toEqual([['n1', 'n2'], 2_500])
})

describe.each([
  ['max_stale', `${web}&max_stale=2s`, {}],
  ['max-age', '/v1/health/service/web?cached', { 'cache-control': 'max-age=2' }],
])('a reader with %s', (_, target, headers) => {
  test('gets a shorter interval, and is then served from the cache', async () => {
    const { host, poll } = await busyServer()
    await host.get(target, '', headers)
    await host.pass(1_000)
    host.forwarded.length = 0
    expect(Math.max(...(await poll(target, headers)).map(ageOf))).toBeLessThan(1_500)
    expect(host.forwarded).toEqual([])
  })
})

test('the interval grows again when the strict reader has been gone for twenty minutes', async () => {
  const { host, oldestOfPolls } = await busyServer()
  await host.get(`${web}&max_stale=1s`)
  await host.pass(580_000)
  expect(await oldestOfPolls()).toBeLessThan(1_000)
  await host.pass(620_000)
  expect(await oldestOfPolls()).toBeGreaterThan(2_000)
})

test('a reload with stricter settings shortens the interval', async () => {
  const { host, oldestOfPolls } = await busyServer()
  host.configuredAgeMs = 1_000
  await host.pass(1_000)
  expect(await oldestOfPolls()).toBeLessThan(1_000)
})

test.each([
  { isFrozen: false, ageMsMax: 200 },
  { isFrozen: true, ageMsMax: Infinity },
])(
  'a blocking query ends with a fresh answer, and within its time: frozen $isFrozen',
  async ({ isFrozen, ageMsMax }) => {
    const { host } = await busyServer()
    const index = (await host.get(web)).headers['X-Consul-Index']
    for (let round = 0; round < (isFrozen ? 1 : 5); round++) {
      const beganMs = host.clock.nowMs()
      let answer: Answered | undefined
      void host.send(`GET ${web}&index=${index}&wait=60s`).then((reply) => (answer = reply))
      await host.pass(59_500)
      expect(answer).toBeUndefined()
      host.isFrozen = isFrozen
      for (let step = 0; step < 50 && !(answer as Answered | undefined); step++) await host.pass(100)
      expectBetween(host.clock.nowMs() - beganMs, 60_000, 63_800)
      expect(ageOf(answer!)).toBeLessThanOrEqual(ageMsMax)
      await host.pass(700)
    }
  },
)
