/** How a server opens the feature for each of its namespaces. */
import { Readable } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { cache } from '../../../src/features/cache/feature.ts'
import { streamRequest } from '../../../src/features/cache/protocol.ts'
import { Pacer } from '../../../src/features/cache/server/pacer.ts'
import { loadServerFeatures, type ServerPorts } from '../../../src/features/feature.ts'
import { noNamespaces } from '../../../src/ports/namespaces.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { sharedParts, TestServer } from './world.ts'

test('the streams of all namespaces wait in one pacer', async () => {
  const add = vi.spyOn(Pacer.prototype, 'add')
  onTestFinished(() => add.mockRestore())
  const clock = new ManualClock()
  const ports = {
    tools: { clock, metrics: silentMetrics },
    namespaces: noNamespaces,
  } as unknown as ServerPorts
  const [feature] = await loadServerFeatures([cache])
  for (const namespace of ['dev', 'prod']) {
    const server = new TestServer(
      clock,
      undefined,
      sharedParts(clock),
      (await feature?.open?.(ports))?.handlers,
    )
    Object.assign(server.registry, { namespace })
    const request = streamRequest({ subjects: [['service:web', '']] })
    onTestFinished(() => request.cancellation.cancel())
    const { stream } = await server.api(request)
    Readable.from(stream ?? []).resume()
  }
  await settle()
  for (let step = 0; step < 20; step++) clock.advance(50)
  expect(new Set(add.mock.calls.map(([namespace]) => namespace))).toEqual(new Set(['dev', 'prod']))
  expect(new Set(add.mock.contexts).size).toBe(1)
})
