/** Every outage pages once, and planned work never does. `LIVES=100000` runs more lives, and `FIRST_LIFE` sets the first seed. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { isFull } from '../../support/full.ts'
import { plannedLife, troubledLife, type Life } from './lives.ts'
import { PagedWorld } from './paged-world.ts'

const [first, count] = [
  Number(process.env['FIRST_LIFE'] ?? 0),
  Number(process.env['LIVES'] ?? (isFull ? 200 : 60)),
]
const seeds = Array.from({ length: count / 2 }, (_, at) => first + at)
const timeout = 60_000 + 100 * count

const [forSeconds, recoverySeconds] = [3, 5]
/** The manual allows for rounding and for grouping. */
const deadline = forSeconds + 5 + forSeconds

async function live({ steps }: Life): Promise<PagedWorld> {
  const world = new PagedWorld({ for: `${forSeconds}s`, recovery_for: `${recoverySeconds}s` })
  await world.pagesDuring(...steps, deadline)
  return world
}

function* brokenPromises({ outages }: Life, { pages }: PagedWorld): Generator<string> {
  const between = (from: number, until: number) => pages.filter(({ at }) => at >= from && at <= until)
  let [incidentFrom, lastUntil] = [0, -Infinity]
  for (const { from, until } of outages) {
    if (from > lastUntil + recoverySeconds + 2) incidentFrom = from
    lastUntil = until
    if (until - from > deadline && between(incidentFrom, from + deadline).length === 0)
      yield `no page for the outage from ${from} to ${until} s`
    if (
      between(from + 1, until - 1).filter(({ title }) => /^\[(CRITICAL|GONE)\] dc1: web (is|has)/.test(title))
        .length > 1
    )
      yield `several pages for the outage from ${from} to ${until} s`
  }
}

test('every outage pages once, and every alert is resolved in the end', { timeout }, async () => {
  const broken: string[] = []
  let outages = 0
  for (const seed of seeds) {
    const life = troubledLife(seededRandom(seed))
    const world = await live(life)
    world.aheadMs += 3_600_000
    await world.pagesDuring(2 * recoverySeconds + 3)
    await world.finish()
    outages += life.outages.filter(({ from, until }) => until - from > deadline).length
    const open = world.open.map((title) => `${title} stays open`)
    for (const each of [...brokenPromises(life, world), ...open]) broken.push(`seed ${seed}: ${each}`)
  }
  expect(broken).toEqual([])
  expect(outages).toBeGreaterThan(seeds.length / 2)
})

test('deployments, restarts and maintenance page nobody', { timeout }, async () => {
  for (const seed of seeds) {
    const world = await live(plannedLife(seededRandom(seed), forSeconds))
    await world.finish()
    expect(world.pages, `seed ${seed}`).toEqual([])
  }
})
