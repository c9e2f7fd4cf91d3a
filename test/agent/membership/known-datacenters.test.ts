import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { KnownDatacenters } from '../../../src/agent/membership/known-datacenters.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

const poolOf = (...names: string[]): FakePool =>
  new FakePool(...names.map((name) => serverMember(`s.${name}`, name)))
const listOf = (known: KnownDatacenters): string =>
  known
    .refresh()
    .map(({ name, status }) => `${name} ${status}`)
    .join(', ')

test('a restarted server misses the datacenters that it knew, until it sees them or for 72 hours', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-datacenters-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [file, clock] = [join(folder, 'datacenters'), new ManualClock()]
  const saved = (text: string) =>
    eventually(text, () => existsSync(file) && readFileSync(file, 'utf8') === text)
  new KnownDatacenters('east', { pool: poolOf('east', 'west', 'north').pool, file, clock, log }).refresh()
  await saved('north\nwest')

  const wan = poolOf('east')
  const known = new KnownDatacenters('east', { pool: wan.pool, file, clock, log })
  expect(listOf(known)).toBe('north missing, west missing')
  for (const status of ['alive', 'failed', 'left'] as const) {
    wan.tell('update', serverMember('s.north', 'north', { status }))
    expect(listOf(known)).toBe(`north ${status}, west missing`)
  }
  await saved('west')
  clock.advance(72 * 3_600_000)
  expect(listOf(known)).toBe('north left')
  await saved('')
})

test('a datacenter that only other servers know is missing, unless this one has seen its removal', () => {
  const wan = poolOf('east', 'north')
  const known = new KnownDatacenters('east', { pool: wan.pool, clock: new ManualClock(), log })
  known.refresh()
  wan.tell('reap', serverMember('s.north', 'north'))
  for (const name of ['e.east', 'n.north', 'w.west']) wan.rumors.set(name, 'present')
  expect(listOf(known)).toBe('west missing')
})
