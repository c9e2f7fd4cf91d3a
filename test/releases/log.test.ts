/** Servers of two releases apply the same log during an upgrade. `record-log.ts` recorded what 0.3.0 makes of this one. */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { inOurFormat } from '../../src/archive/consul-state.ts'
import { inConsulFormat } from '../../src/archive/consul/index.ts'
import { listRecords } from '../../src/archive/list-records.ts'
import { decodeCommand, encodeCommand, timeOf } from '../../src/state/index.ts'
import { replay, type RecordedLog } from './replay.ts'
import { allTables, newStore } from '../support/new-store.ts'

const { schema } = newStore()
const file = readFileSync(new URL('0.3.0/log.json.gz', import.meta.url))
const recorded = JSON.parse(gunzipSync(file).toString()) as RecordedLog

test('the log of 0.3.0 gives the same entries, results, hashes and snapshots as it did there', async () => {
  const observations = await replay(recorded.entries, {
    newStore: () => newStore(),
    decode: (entry) => decodeCommand(entry, schema),
    encode: (command, writtenAt, level) => encodeCommand(command, writtenAt, level, schema),
    timeOf,
    toConsul: (snapshot) => inConsulFormat(allTables, snapshot, 'dc1'),
    fromConsul: (state) => inOurFormat(allTables, state, () => {}),
    list: (state) => listRecords(allTables, state),
  })
  // The first difference causes all later ones.
  for (const [at, expected] of recorded.observations.entries()) expect(observations[at]).toBe(expected)
  expect(observations).toHaveLength(recorded.observations.length)
})

test('the recorded log has every command of 0.3.0, and the refusals of its tables', () => {
  const types = recorded.observations.flatMap((line) => /^\d+ (\S+): bytes/.exec(line)?.[1] ?? [])
  expect(new Set(types).size).toBe(20)
  const text = recorded.observations.join('\n')
  for (const refusal of [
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
  ]) {
    expect(refusal.test(text), refusal.source).toBe(true)
  }
})
