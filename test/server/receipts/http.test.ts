import { expect, onTestFinished, test } from 'vitest'
import { startListener } from '../../../src/api/index.ts'
import type { ApiRequest } from '../../../src/ports/request.ts'
import { routes } from '../../support/routes.ts'

test('an HTTP client can neither set a stamp nor see what stamps are made of', async () => {
  const commit = { cluster: 'our-cluster', position: 1 }
  const received: unknown[] = []
  const handler = async ({ stamp, guard, receipt, headers }: ApiRequest) => {
    received.push({
      stamp,
      guard,
      receipt,
      headers: Object.keys(headers).filter((name) => /stamp/.test(name)),
    })
    return { status: 200, headers: {}, body: Buffer.from('true'), hasReceipt: true, commit }
  }
  const listener = await startListener(
    { routes, handler },
    { host: '127.0.0.1', port: 0, bodyBytesMax: 1_000 },
  )
  onTestFinished(() => listener.stop())
  const text = JSON.stringify({ ...commit, id: 'a', isRetry: true })
  const reply = await fetch(`http://127.0.0.1:${listener.address.port}/v1/kv/a?stamp=${text}`, {
    method: 'PUT',
    headers: { stamp: text, 'x-proconsul-stamp': text },
    body: `{"stamp":${text}}`,
  })
  expect(received).toEqual([{ headers: [] }])
  expect([await reply.text(), ...reply.headers].join()).not.toContain(commit.cluster)
})
