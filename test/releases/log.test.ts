/** Servers of two releases apply the same log during an upgrade. `record-log.ts` recorded what each release makes of these. */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { coreCommands } from '../../src/state/commands/core-commands.ts'
import type { Command } from '../../src/state/index.ts'
import { releasesSince } from './recorded.ts'
import { replay, unwritten, type RecordedLog } from './replay.ts'
import { ifFull } from '../support/full.ts'
import { newStore } from '../support/new-store.ts'

const { schema } = newStore()

function logOf(release: string): RecordedLog {
  const file = readFileSync(new URL(`${release}/log.json.gz`, import.meta.url))
  return JSON.parse(gunzipSync(file).toString()) as RecordedLog
}

// Releases 0.5.0 and 0.6.0 have the same level.
test.each([
  '0.3.0',
  '0.4.0',
  ...ifFull('0.5.0'),
  '0.6.0',
  '0.7.0',
  '0.8.0',
  '0.9.0',
  '0.10.0',
  '0.11.0',
  '0.12.0',
])('the log of %s gives the same entries, results, hashes and snapshots as it did there', async (release) => {
  const recorded = logOf(release)
  const observations = await replay(recorded.entries)
  // The first difference causes all later ones.
  for (const [at, expected] of recorded.observations.entries()) {
    const gap = observations[at]?.indexOf(unwritten) ?? -1
    const comparable =
      gap < 0 ? expected : expected.slice(0, gap) + unwritten + expected.slice(gap + unwritten.length)
    expect(observations[at]).toBe(comparable)
  }
  expect(observations).toHaveLength(recorded.observations.length)
})

const refusalsOfLevel3 = [
  /set-prepared-query.*invalid session/,
  /non-existent prepared query/,
  /aliases an existing query name/,
  /aliases an existing query ID/,
  /template with an empty name/,
  /A Policy with Name/,
  /A Role with Name/,
  /another token has this SecretID/,
  /bootstrap-access.*"done":true/,
  /bootstrap-access.*"done":false/,
]
const conditionalOfLevel4 = [
  'advance-protection',
  'change-cluster-services',
  'change-entries',
  'kv-set-expiring',
  'queue-notification',
  'set-authority',
]
const refusalsOfLevel4 = [
  /change-overrides.*refused/,
  /change-entries.*refused/,
  ...conditionalOfLevel4.flatMap((type) =>
    [true, false].map((done) => new RegExp(`${type}.*"done":${done}`)),
  ),
]
const refusalsOfLevel5 = [
  /change-gateway-entries.*refused/,
  /change silence.*refused/,
  ...['age-instances', 'dismiss-gone-services', 'advance-protection', 'change-cluster-services'].flatMap(
    (type) => [true, false].map((done) => new RegExp(`${type}.*"done":${done}`)),
  ),
]
const refusalsOfLevel6 = [
  'expire-cluster-service',
  'restore-cluster-service',
  'forget-expired-services',
].flatMap((type) => [true, false].map((done) => new RegExp(`${type}.*"done":${done}`)))
const refusalsOfLevel8 = [
  /put-namespace.*"done":false/,
  /delete-namespace.*still has/,
  /register.*the namespace has been deleted/,
]
const refusalsOfLevel9 = [
  /delete-namespace.*marked as production/,
  ...['change-peering', 'change-imports'].flatMap((type) =>
    [true, false].map((done) => new RegExp(`${type}.*"done":${done}`)),
  ),
]
const refusalsOfLevel11 = [
  /put-namespace.*refused/,
  ...['change-enrolment', 'kv-delete'].flatMap((type) =>
    [true, false].map((done) => new RegExp(`${type}.*"done":${done}`)),
  ),
]

test.each([
  { release: '0.3.0', refusals: refusalsOfLevel3 },
  { release: '0.4.0', refusals: refusalsOfLevel4 },
  { release: '0.5.0', refusals: refusalsOfLevel5 },
  { release: '0.6.0', refusals: refusalsOfLevel5 },
  { release: '0.7.0', refusals: refusalsOfLevel6 },
  { release: '0.8.0', refusals: refusalsOfLevel6 },
  { release: '0.9.0', refusals: refusalsOfLevel8 },
  { release: '0.10.0', refusals: refusalsOfLevel9 },
  { release: '0.11.0', refusals: refusalsOfLevel9 },
  { release: '0.12.0', refusals: refusalsOfLevel11 },
])('the log of $release has the refusals of its tables', ({ release, refusals }) => {
  const text = logOf(release).observations.join('\n')
  for (const refusal of refusals) expect(refusal.test(text), refusal.source).toBe(true)
})

test('between them, the logs have every command that a release could write', () => {
  const types = releasesSince('0.3.0')
    .filter((release) => !release.includes('-level-'))
    .flatMap((release) => logOf(release).observations)
    .flatMap((line) => /^\d+ ([^:]+): bytes/.exec(line)?.[1] ?? [])
  const known = [
    ...Object.keys(coreCommands),
    ...schema.commands.map(({ type }) => type),
  ] as Command['type'][]
  expect(new Set(types)).toEqual(new Set(known))
})
