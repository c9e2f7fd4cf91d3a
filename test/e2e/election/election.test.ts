/** Features go on under a new leader. They share one cluster and one election: each prepares before it, and looks after it. */
import { afterAll, beforeAll, beforeEach, onTestFailed, test } from 'vitest'
import * as clusterServices from './cluster-services.ts'
import * as history from './history.ts'
import * as keySync from './key-sync.ts'
import * as notifications from './notifications.ts'
import * as overrides from './overrides.ts'
import * as protection from './protection.ts'
import { cluster, replaceLeader, start, stop, type Election } from './scene.ts'

let election: Election

beforeAll(async () => {
  try {
    await start()
    // The first needs a quiet log, and the time of the last runs out soon.
    for (const feature of [clusterServices, keySync, history, protection, notifications])
      await feature.prepare()
    const leader = await cluster.leader()
    await overrides.prepare()
    election = await replaceLeader(leader)
  } catch (error) {
    console.log(cluster.output())
    throw error
  }
})
beforeEach(() => onTestFailed(() => console.log(cluster.output(), notifications.messages())))
afterAll(async () => {
  await stop()
  clusterServices.stop()
  notifications.stop()
})

test('the receiver gets a failure that the old leader could not deliver, and its recovery', () =>
  notifications.expectDelivery(election))

test('the new leader ends the time of an override', () => overrides.expectEnd())

test('no service of the cluster changes its status, and their checks go on', () =>
  clusterServices.expectChecks(election))

test('failed instances stay in use until the time of their protection is over', () =>
  protection.expectEnd(election))

test('the history, authors and metrics are the same on every server, also on the old leader', () =>
  history.expectComplete(election))

test('kv sync keeps watching, and rolls back what the old leader wrote', () => keySync.expectRollback())

test('the receiver hears that an outage outlasts a restore', () => notifications.expectRestore(election))

test('the commands try the receiver, list the watch, and silence a service until they end that', () =>
  notifications.expectCommands(election))

test('every server knows who changed traffic, also after a restore', () =>
  history.expectChangesOfTraffic(election))
