import { expect, test } from 'vitest'
import { apiRequest, isLagging, probeHeader } from '../../src/ports/request.ts'
import { registryWorld } from '../support/api-world.ts'

test.each([
  [{ [probeHeader]: '1' }, 3_001, true],
  [{ [probeHeader]: '1' }, 3_000, false],
  [{}, 3_001, false],
])('with %j, a state that is %i ms old shows as lagging: %s', async (headers, lastContactMs, expected) => {
  const { api, registry } = registryWorld()
  registry.contact = () => ({ knownLeader: true, lastContactMs })
  expect(isLagging(await api({ ...apiRequest('GET', '/v1/status/leader'), headers }))).toBe(expected)
})
