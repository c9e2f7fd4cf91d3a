import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { holdCheck } from '../../../../src/agent/local/checks/held-check.ts'
import { LiveCheck } from '../../../../src/agent/local/checks/live-check.ts'
import { probeOf } from '../../../../src/agent/local/probes/index.ts'
import type { Probe, ProbeResult } from '../../../../src/agent/local/probes/probe.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { aDefinition } from '../builders.ts'

let server: Server
let clock: ManualClock
let results: ProbeResult[]
let reported: () => void

beforeEach(async () => {
  server = createServer()
  clock = new ManualClock()
  results = []
  reported = () => {}
  await new Promise<void>((listening) => server.listen(0, '127.0.14.2', listening))
})

afterEach(async () => {
  server.closeAllConnections()
  await new Promise((closed) => server.close(closed))
})

/** The first run is due in the middle of the interval of 10 s. */
function aLiveCheck(timeoutMs: number): LiveCheck {
  const url = `http://127.0.14.2:${(server.address() as AddressInfo).port}/`
  const tls = { serverName: '', skipVerify: false }
  const request = { url, method: 'GET', headers: {}, body: '', followsRedirects: true, tls }
  const definition = aDefinition({ kind: 'http', ...request, intervalMs: 10_000, timeoutMs }, { name: 'web' })
  const onResult = (result: ProbeResult): void => {
    results.push(result)
    reported()
  }
  const random = { next: () => 0.5, below: () => 0 }
  const unused = (): never => expect.fail('nothing expires here')
  const probe = probeOf(definition.action, 4_096)
  return new LiveCheck(
    { clock, random, probe, onResult, onExpired: unused, onGivenUp: unused },
    holdCheck(definition),
  )
}

const nextRequest = (): Promise<ServerResponse> =>
  new Promise((seen) => server.once('request', (_request, response) => seen(response)))
const nextResult = (): Promise<void> => new Promise((seen) => (reported = seen))

test('the first run waits its share of the interval, the next one comes an interval later', async () => {
  const check = aLiveCheck(1_000)
  check.start('critical')
  let requests = 0
  server.on('request', () => (requests += 1))
  clock.advance(4_999)
  const first = nextRequest()
  const firstResult = nextResult()
  clock.advance(1)
  ;(await first).end()
  await firstResult
  clock.advance(9_999)
  const second = nextRequest()
  clock.advance(1)
  await second
  expect(requests).toBe(2)
  check.stop()
  expect(clock.pending).toBe(0)
})

test('many that begin together run soon, and are spread over their interval from then on', () => {
  const many = new ManualClock()
  const random = seededRandom(1)
  const runs: number[] = []
  const probe: Probe = (done) => {
    runs.push(many.nowMs())
    return many.after(1, () => done({ status: 'passing', output: '' }))
  }
  const action = { kind: 'tcp', address: '', intervalMs: 300_000, timeoutMs: 1_000 } as const
  const nobody = (): void => {}
  const parts = { clock: many, random, probe, onResult: nobody, onExpired: nobody, onGivenUp: nobody }
  for (let count = 0; count < 1_000; count++)
    new LiveCheck(parts, holdCheck(aDefinition(action, { name: 'port' }))).start('critical')
  many.advance(10_000)
  expect(runs.length).toBeGreaterThanOrEqual(1_000)
  many.advance(890_000)
  const perHalfMinute = Array.from({ length: 10 }, (_, at) => {
    const fromMs = 600_000 + at * 30_000
    return runs.filter((atMs) => atMs >= fromMs && atMs < fromMs + 30_000).length
  })
  expect(Math.max(...perHalfMinute)).toBeLessThan(150)
  expect(Math.min(...perHalfMinute)).toBeGreaterThan(50)
})

test('a run that takes longer than the interval is never joined by a second one', async () => {
  const check = aLiveCheck(60_000)
  check.start('critical')
  let requests = 0
  server.on('request', () => (requests += 1))
  const first = nextRequest()
  clock.advance(5_000)
  const response = await first
  clock.advance(30_000)
  const result = nextResult()
  const second = nextRequest()
  response.end()
  await result
  expect(requests).toBe(1)
  clock.advance(0)
  await second
  check.stop()
})

test('a run that does not end in time is critical', async () => {
  const check = aLiveCheck(2_000)
  check.start('critical')
  const first = nextRequest()
  clock.advance(5_000)
  await first
  const result = nextResult()
  clock.advance(2_000)
  await result
  expect(results).toMatchObject([{ status: 'critical', output: expect.stringMatching(/: i\/o timeout$/) }])
  check.stop()
})

test('a stopped check breaks off its run and reports nothing more', async () => {
  const check = aLiveCheck(2_000)
  check.start('critical')
  const first = nextRequest()
  clock.advance(5_000)
  const { socket } = await first
  const broken = new Promise((closed) => socket?.once('close', closed))
  check.stop()
  await broken
  expect(results).toEqual([])
  expect(clock.pending).toBe(0)
})

test.each([
  ['passing', 3_000],
  ['critical', 10_000],
] as const)('after an early run that is %s, a resumed check runs again in %i ms', async (status, pauseMs) => {
  let runs = 0
  const probe: Probe = (done) => {
    runs += 1
    clock.soon(() => done({ status, output: '' }))
    return () => {}
  }
  const action = { kind: 'tcp', address: '', tls: undefined, intervalMs: 10_000, timeoutMs: 1_000 } as const
  const random = { next: () => 0.3, below: () => 0 }
  const parts = { clock, random, probe, onResult() {}, onExpired() {}, onGivenUp() {} }
  const check = new LiveCheck(parts, holdCheck(aDefinition(action, { name: 'web' })))
  check.resume('passing')
  check.start('passing')
  const run = check.runNow()
  clock.advance(0)
  await run
  clock.advance(pauseMs - 1)
  expect(runs).toBe(1)
  clock.advance(1)
  expect(runs).toBe(2)
  check.stop()
})
