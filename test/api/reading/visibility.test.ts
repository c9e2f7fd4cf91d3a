import { expect, test } from 'vitest'
import { tagsOn } from '../../../src/api/reading/visibility.ts'
import { TimeSlice } from '../../../src/base/steps.ts'
import { aService, Registry } from '../../state/builders.ts'

test('the services of a single node are looked at in steps too', async () => {
  const registry = new Registry()
  const services = 1_000
  for (let at = 0; at < services; at += 1) {
    registry.register({ service: aService({ id: `web-${at}`, tags: [`v${at % 2}`] }) })
  }
  let looked = 0
  const isWanted = (): boolean => {
    const slice = new TimeSlice()
    if (++looked === 1) while (!slice.isUsedUp);
    return true
  }
  const tags = tagsOn(registry.store.nodesWithServices().run().value, isWanted)
  expect(looked).toBeLessThanOrEqual(1)
  expect(await tags).toEqual(new Map([['web', ['v0', 'v1']]]))
  expect(looked).toBe(services)
})
