/** What a watch had announced or queued below the floor, when a leader raises that data in one step. */
import { expect, test } from 'vitest'
import { ledgerOf } from '../../../src/features/notifications/ledger.ts'
import { failureOf, type Failure } from '../../../src/features/notifications/records.ts'
import type { Command } from '../../../src/state/index.ts'
import { instance } from '../history/world.ts'
import { PagedWorld } from './paged-world.ts'
import { toFloor } from './world.ts'

const quick = { for: '5s' }
const up = (id: string): Command => instance(id, 'passing')
const down = (id: string): Command => instance(id, 'critical')
const outage = [up('web-1'), up('web-2'), down('web-1'), 20, down('web-2'), 20]

/** Rows have had `facts` since level 5, and `alert` since level 6. */
function storedAt<Row extends Failure>(level: number, { alert: _alert, facts, ...row }: Row) {
  return { ...row, ...(level >= 5 && { facts }) }
}

/** Data of that level with an outage of `web`, and a leader that has just raised it. */
async function raisedFrom(level: number, { isDelivered }: { isDelivered: boolean }): Promise<PagedWorld> {
  const [model, world] = [new PagedWorld(quick), new PagedWorld(quick, level)]
  model.isReceiverDown = !isDelivered
  await model.pagesDuring(...outage)
  world.notifier.stop()
  for (const step of outage) {
    if (typeof step === 'number') world.clock.advance(step * 1_000)
    else world.write(step)
  }
  const { announced, queue } = ledgerOf(model.state)
  for (const { alerts: _alerts, createIndex: _created, modifyIndex: _modified, ...each } of queue.all()) {
    const changes = each.changes.map((change) => storedAt(level, change))
    world.write({ type: 'queue-notification', message: { ...each, changes } })
  }
  for (const row of isDelivered ? announced.all() : []) {
    const announce = [{ watch: row.watch, ...storedAt(level, failureOf(row)) }]
    world.write({ type: 'edit-notifications', announce })
  }
  world.write(toFloor)
  world.elect()
  return world
}

test.each([4, 5])('an outage from level %i is not sent again, and all of its keys resolve', async (level) => {
  const world = await raisedFrom(level, { isDelivered: true })
  expect(await world.after(60)).toEqual([])
  const { announced, outages } = ledgerOf(world.state)
  expect([announced, outages].map((rows) => rows.all().map(({ alert }) => alert))).toEqual([
    ['critical service web', 'critical service web'],
    ['outage service web'],
  ])
  expect(await world.pagesDuring(up('web-1'), up('web-2'), 120)).toEqual([])
  const resolved = world.attempts.filter(({ event }) => event === 'recovery').map(({ alert }) => alert)
  expect(resolved).toEqual(
    expect.arrayContaining([
      ['service web', 'critical'],
      ['service web', 'outage'],
    ]),
  )
  expect([announced.size, outages.size]).toEqual([0, 0])
})

test.each([4, 5])('a queued message from level %i pages, and hides no later outage', async (level) => {
  const world = await raisedFrom(level, { isDelivered: false })
  await world.pagesDuring(30)
  expect(world.open).toHaveLength(1)
  expect(await world.pagesDuring(up('web-2'), 20, down('web-2'), 20)).toHaveLength(1)
  await world.pagesDuring(up('web-1'), up('web-2'), 120)
  expect(world.open).toEqual([])
})
