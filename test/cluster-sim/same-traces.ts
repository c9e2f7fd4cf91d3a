/**
 * Shows that a change does nothing to the simulated clusters: each seed must give the same packets, files and log lines as with the agent of an
 * earlier commit. Both need the same version and format level.
 *
 *     node test/cluster-sim/same-traces.ts COMMIT SEED...
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildBundles } from './host/bundle.ts'
import { lastRelease } from './host/world.ts'
import { planOf } from './plan.ts'
import { attempt } from './search/attempt.ts'

const [commit, ...seeds] = process.argv.slice(2)
if (commit === undefined || seeds.length === 0) throw new Error('usage: same-traces.ts COMMIT SEED...')
const sources = mkdtempSync(join(tmpdir(), 'proconsul-traces-'))
try {
  const archive = join(sources, 'commit.tar')
  execFileSync('git', ['archive', `--output=${archive}`, commit], { cwd: join(import.meta.dirname, '../..') })
  execFileSync('tar', ['-xf', archive, '-C', sources])
  const now = await buildBundles(sources, { releases: ['current', lastRelease] })
  const before = { ...now, ...(await buildBundles(sources, { releases: ['current'], sources })) }
  for (const seed of seeds.map(Number)) {
    const hashes = []
    for (const bundles of [before, now]) hashes.push((await attempt({ plan: planOf(seed), bundles })).hash)
    if (hashes[0] !== hashes[1]) process.exitCode = 1
    console.log(`seed ${seed}: ${hashes.join(hashes[0] === hashes[1] ? ' = ' : ' differs from ')}`)
  }
} finally {
  rmSync(sources, { recursive: true })
}
process.exit()
