import { Server, ServerCredentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { AgentLink, LinkService, receiptKeyOf, Stamps } from '../../../src/agent/link/index.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { apiRequest, type ApiRequest } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'

/** A key may have any bytes. */
const withdrawn = ['\u0000\u00FF'.repeat(8)]
const stamp = { id: 'a', cluster: 'ours', position: 2 ** 40, isRetry: true, withdrawn }
const write = apiRequest('PUT', '/v1/kv/a')

async function connect(server: Server) {
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, at) =>
      error ? reject(error) : resolve(at),
    )
  })
  const link = new AgentLink({ log, datacenter: 'dc1', credentials: plainText })
  onTestFinished(() => {
    link.close()
    server.forceShutdown()
  })
  return (request: ApiRequest) => link.request(`127.0.0.1:${port}`, request)
}

test('the link carries stamps, and tells with every reply what to stamp the next write with', async () => {
  const server = new Server()
  const received: unknown[] = []
  const handler = async (request: ApiRequest) => {
    received.push(request.stamp)
    return { status: 200, headers: {}, body: write.body, hasReceipt: true }
  }
  new LinkService(handler, 'dc1', undefined, () => ({ cluster: 'ours', position: received.length })).addTo(
    server,
  )
  const ask = await connect(server)
  await ask(write)
  expect(await ask({ ...write, stamp })).toMatchObject({
    hasReceipt: true,
    commit: { cluster: 'ours', position: 2 },
  })
  expect(received).toEqual([undefined, stamp])
})

test('a receipt settles only the writes that were in doubt when its stamp was made', () => {
  const stamps = new Stamps(() => stamp)
  const [first, second] = [stamps.make(), stamps.make()]
  stamps.noteInDoubt(write, first)
  const third = stamps.make()
  stamps.noteInDoubt(write, second)
  stamps.noteReceipt(third)
  expect(stamps.make().withdrawn).toEqual([receiptKeyOf(write, second)])
})
