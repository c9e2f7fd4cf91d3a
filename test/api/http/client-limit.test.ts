import { expect, test, vi } from 'vitest'
import { ClientLimit } from '../../../src/api/http/client-limit.ts'
import { silentLogger } from '../../../src/base/logger.ts'

function limitWith(given: number | undefined, descriptors = Infinity) {
  const [time, warn] = [{ ms: 0 }, vi.fn<() => void>()]
  const limit = new ClientLimit({
    clock: { nowMs: () => time.ms },
    log: { ...silentLogger, warn },
    limits: () => ({
      httpConnectionsPerClient: given ?? 200,
      isHttpConnectionLimitGiven: given !== undefined,
    }),
    descriptorsMax: () => descriptors,
  })
  return { limit, time, warn }
}

test.each([
  ['127.0.0.1', undefined, 65_536, 4_096],
  ['::1', undefined, Infinity, 4_096],
  ['::ffff:127.0.1.1', undefined, 1_025, 512],
  ['', undefined, 65_536, 4_096],
  ['127.0.0.1', undefined, 256, 200],
  ['10.127.0.1', undefined, 65_536, 200],
  ['127.0.0.1', 200, 65_536, 200],
  ['127.0.0.1', 5_000, 1_024, 5_000],
])(
  '%j, with the limit %s and %d descriptors, gets %i connections',
  (client, given, descriptors, expected) => {
    const { connections } = limitWith(given, descriptors).limit
    let admitted = 0
    while (connections.begin(client)) admitted += 1
    expect(admitted).toBe(expected)
    // The limit of blocking queries over HTTP/2 derives from this one, and does not rise.
    expect(connections.max).toBe(given ?? 200)
  },
)

test('refusals raise a condition for five minutes, which names the last few addresses', () => {
  const { limit, time, warn } = limitWith(1)
  const clients = Array.from({ length: 7 }, (_, at) => `10.0.0.${at}`)
  for (const client of clients) limit.connections.begin(client)
  expect(limit.conditions()).toEqual([])
  for (const client of clients) limit.connections.begin(client)
  time.ms = 299_999
  const [condition] = limit.conditions()
  expect(condition?.code).toBe('client-limit-reached')
  expect(condition?.message).toMatch(/from 10.0.0.2 \(limit 1\), .*10.0.0.6 .*http_max_conns_per_client/)
  expect(warn).toHaveBeenCalledOnce()
  time.ms += 1
  expect(limit.conditions()).toEqual([])
})

test('an address that is refused again stays among those named', () => {
  const { limit } = limitWith(1)
  for (const last of [0, 1, 2, 3, 4, 0, 5]) {
    limit.connections.begin(`10.0.0.${last}`)
    limit.connections.begin(`10.0.0.${last}`)
  }
  expect(limit.conditions()[0]?.message).toContain('from 10.0.0.0 (limit 1), 10.0.0.2 ')
})
