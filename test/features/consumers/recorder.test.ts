import { expect, test } from 'vitest'
import { RouteTable } from '../../../src/api/index.ts'
import { emptyReply } from '../../../src/api/replies.ts'
import { systemClock as clock } from '../../../src/agent/system-clock.ts'
import { Recorder } from '../../../src/features/consumers/recorder.ts'
import { apiRequest, type ApiRequest } from '../../../src/ports/request.ts'

const routes = new RouteTable([])

function world() {
  const recorder = new Recorder({ clock, datacenter: 'dc1', readersMax: 10, accessorOf: async () => 'token' })
  async function read(target: string, more: Partial<ApiRequest> = {}, status = 200) {
    const request = routes.classify({ ...apiRequest('GET', target), ...more })
    await recorder.observe(request, async () => ({ ...emptyReply, status }))
    return request
  }
  return { read, rows: async () => (await recorder.select({ topic: 'service', name: 'web' }, 10)).rows }
}

test("the subscription of one of Consul's agents counts as watching until it ends", async () => {
  const { read, rows } = world()
  const peer = { address: '10.0.0.1', isLegacy: true, isSubscribed: true }
  const { cancellation } = await read('/v1/health/service/web', { peer })
  expect(await rows()).toMatchObject([{ via: 'agent', address: '10.0.0.1', isWatching: true }])
  cancellation.cancel()
  expect(await rows()).toMatchObject([{ via: 'agent', accessorId: 'token', isWatching: false }])
})

test('reads of another datacenter, refused reads and invalid paths leave nothing', async () => {
  const { read, rows } = world()
  await read('/v1/health/service/web?dc=west')
  await read('/v1/health/service/web?index=5', {}, 403)
  await read('/v1/health/service/web%zz', {}, 400)
  expect(await rows()).toEqual([])
  await read('/v1/health/service/web?dc=dc1')
  expect(await rows()).toMatchObject([{ via: 'watch' }])
})
