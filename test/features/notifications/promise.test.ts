/** Every outage pages once, and planned work never does. `LIVES=100000` runs more lives, and `FIRST_LIFE` sets the first seed. Receivers alternate. */
import { expect, test } from 'vitest'
import { seededRandom, type Random } from '../../../src/base/random.ts'
import { isFull } from '../../support/full.ts'
import { mixedLife, plannedLife, shrinkingLife, troubledLife, type Life } from './lives.ts'
import { PagedWorld, pagers } from './paged-world.ts'

const [first, count] = [
  Number(process.env['FIRST_LIFE'] ?? 0),
  Number(process.env['LIVES'] ?? (isFull ? 1_000 : 200)),
]
const seeds = Array.from({ length: count / 4 }, (_, at) => first + at)
const timeout = 60_000 + 100 * count

const [forSeconds, recoverySeconds] = [3, 5]
/** The manual allows for rounding and for grouping. */
const deadline = forSeconds + 5 + forSeconds

async function live({ steps, filter }: Life, seed: number): Promise<PagedWorld> {
  const world = new PagedWorld({
    format: pagers[seed % 2]!,
    filter,
    for: `${forSeconds}s`,
    recovery_for: `${recoverySeconds}s`,
  })
  await world.pagesDuring(...steps, deadline)
  return world
}

function* brokenPromises({ outages }: Life, { pages, allClears, watch }: PagedWorld): Generator<string> {
  const between = (from: number, until: number) => pages.filter(({ at }) => at >= from && at <= until)
  let [incidentFrom, lastUntil] = [0, -Infinity]
  for (const { from, until } of outages) {
    if (from > lastUntil + recoverySeconds + 2) incidentFrom = from
    lastUntil = until
    if (until - from > deadline && between(incidentFrom, from + deadline).length === 0)
      yield `no page for the outage from ${from} to ${until} s`
    if (allClears.some((at) => at > from + deadline && at < until))
      yield `all alerts were resolved during the outage from ${from} to ${until} s`
    // Alertmanager gets an alert for each row, and groups them itself.
    if (
      watch.format === 'pagerduty' &&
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
    const world = await live(life, seed)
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
    const world = await live(plannedLife(seededRandom(seed), forSeconds), seed)
    await world.finish()
    expect(world.pages, `seed ${seed}`).toEqual([])
  }
})

test.each([
  ['a crash pages the watches that select the lost instance, and no others', mixedLife],
  [
    '`Healthy < N` pages below N and at zero, unless an operator drains the last instance',
    (random: Random) => shrinkingLife(random, deadline),
  ],
])('%s', { timeout }, async (_, lifeOf) => {
  const broken: string[] = []
  let alarms = 0
  for (const seed of seeds) {
    const life = lifeOf(seededRandom(seed))
    const world = await live(life, seed)
    await world.finish()
    alarms += life.alarms.length
    const pages = world.pages.map(({ at }) => at)
    const isPaged = (from: number): boolean => pages.some((at) => at >= from && at <= from + deadline)
    if (pages.length !== life.alarms.length || !life.alarms.every(isPaged))
      broken.push(
        `seed ${seed}, ${life.filter}: alarms at [${life.alarms.join()}] s, pages at [${pages.join()}] s`,
      )
  }
  expect(broken).toEqual([])
  expect(alarms).toBeGreaterThan(seeds.length / 4)
})
