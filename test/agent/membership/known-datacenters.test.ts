import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { KnownDatacenters } from '../../../src/agent/membership/known-datacenters.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test('a restarted server misses the datacenters that it knew, until it sees them or for 72 hours', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-datacenters-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [file, clock] = [join(folder, 'datacenters'), new ManualClock()]
  const saved = (text: string) =>
    eventually(text, () => existsSync(file) && readFileSync(file, 'utf8') === text)
  new KnownDatacenters({ file, clock, log }).update(['west', 'north'], ['east', 'west', 'north'])
  await saved('north\nwest')

  const known = new KnownDatacenters({ file, clock, log })
  const missing = () => ['north', 'west', 'south'].filter((name) => known.isMissing(name))
  known.update([], ['east'])
  expect(missing()).toEqual(['north', 'west'])
  // Its servers have left.
  known.update([], ['east', 'north'])
  expect(missing()).toEqual(['west'])
  await saved('west')
  clock.advance(72 * 3_600_000)
  expect(missing()).toEqual([])
})

test('a datacenter that only other servers know is missing, unless this one has seen its removal', () => {
  const known = new KnownDatacenters({ clock: new ManualClock(), log })
  known.update(['north'], ['east', 'north'])
  known.update([], ['east'])
  known.hear(new Map(['e.east', 'n.north', 'w.west'].map((name) => [name, 'present'])))
  expect(['east', 'north', 'west'].filter((name) => known.isMissing(name))).toEqual(['west'])
})
