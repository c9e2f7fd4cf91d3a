/** What keeps the services of a host healthy while its agent restarts, or lacks something itself. */
import { mkdtemp, readdir, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { holdCheck } from '../../../src/agent/local/checks/held-check.ts'
import { LiveCheck } from '../../../src/agent/local/checks/live-check.ts'
import { failedWith, type Probe, type ProbeResult } from '../../../src/agent/local/probes/probe.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { aDefinition, aService, aWorld, ttl } from './builders.ts'

let dataDir: string
beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'proconsul-local-'))
})
afterEach(() => rm(dataDir, { recursive: true, force: true }))

/** A check with a TTL of 10 s that was last renewed `ageMs` before an announced restart of `awayMs`. */
async function restarted({ ageMs, awayMs }: { readonly ageMs: number; readonly awayMs: number }) {
  const before = await aWorld(dataDir)
  await before.agent.registerService(aService('web'), [aDefinition(ttl(10_000), { id: 'alive' })], false)
  before.agent.start()
  before.agent.updateCheck('alive', 'passing', '')
  before.clock.advance(ageMs)
  before.agent.prepareRestart(20_000)
  await before.agent.stop()
  const { agent, clock } = await aWorld(dataDir, { wallNowMs: () => 1_000_000 + ageMs + awayMs })
  agent.start()
  return { agent, clock, status: () => agent.checks().get('alive')?.status }
}

test('a program that could not renew its check during a restart gets one full TTL', async () => {
  const { agent, clock, status } = await restarted({ ageMs: 9_000, awayMs: 15_000 })
  clock.advance(9_999)
  expect(status()).toBe('passing')
  clock.advance(1)
  expect(status()).toBe('critical')
  await agent.stop()
})

test.each([
  ['had expired before', { ageMs: 11_000, awayMs: 1_000 }],
  ['waited far too long for it', { ageMs: 1_000, awayMs: 31_000 }],
])('a restart does not revive a check that %s', async (_, times) => {
  const { agent, status } = await restarted(times)
  expect(status()).toBe('critical')
  await agent.stop()
})

/** The statuses that a check reports in so many runs with this result. */
function reported(
  result: ProbeResult,
  runs: number,
  prepare: (check: LiveCheck) => void = () => {},
): string[] {
  const clock = new ManualClock()
  const statuses: string[] = []
  const action = {
    kind: 'tcp',
    address: 'localhost:1',
    intervalMs: 1_000,
    timeoutMs: 500,
    tls: undefined,
  } as const
  const probe: Probe = (done) => clock.after(1, () => done(result))
  const onResult = ({ status }: ProbeResult): void => void statuses.push(status)
  const check = new LiveCheck(
    { clock, random: { next: () => 0.5, below: () => 0 }, probe, onResult, onExpired() {}, onGivenUp() {} },
    holdCheck(aDefinition(action, { name: 'web', failuresBeforeCritical: 3 })),
  )
  prepare(check)
  check.start('passing')
  clock.advance(runs * 1_000)
  return statuses
}

const failed = (code: string): ProbeResult => failedWith(Object.assign(new Error(code), { code }), code)

test('after a restart, a healthy check tolerates as many failures as before', () => {
  const resume = (check: LiveCheck): void => check.resume('passing')
  expect(reported(failed('ECONNREFUSED'), 2, resume)).toEqual([])
  expect(reported(failed('ECONNREFUSED'), 3, resume)).toEqual(['critical'])
})

test('a run for which the agent has no descriptor says nothing about the service', () => {
  expect(reported(failed('EMFILE'), 5)).toEqual([])
  expect(reported(failed('ECONNREFUSED'), 1)).toEqual(['critical'])
})

test('changes that could not be saved are saved by themselves, checks included', async () => {
  const { agent, clock } = await aWorld(dataDir)
  await agent.registerService(aService('old'), [], false)
  await rename(dataDir, `${dataDir}-away`)
  const check = aDefinition(ttl(60_000), { id: 'alive' })
  await expect(agent.registerService(aService('new'), [check], false)).rejects.toThrow('could not be saved')
  await expect(agent.deregisterService('old')).rejects.toThrow('could not be saved')
  await rename(`${dataDir}-away`, dataDir)
  const [oldFile] = await readdir(join(dataDir, 'services'))
  clock.advance(1_000)
  await eventually(
    'the files change',
    async () => !(await readdir(join(dataDir, 'services'))).includes(oldFile as string),
  )
  await agent.stop()
  const { agent: after } = await aWorld(dataDir)
  expect([[...after.services().keys()], [...after.checks().keys()]]).toEqual([['new'], ['alive']])
  await after.stop()
})
