import { Metadata, Server, ServerCredentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { AgentLink, LinkService } from '../../../src/agent/link/index.ts'
import { linkService } from '../../../src/agent/link/service-definition.ts'
import type { IncomingStream } from '../../../src/agent/link/session.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { apiRequest, type ApiRequest } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'

const stamp = { id: 'a', cluster: 'ours', position: 2 ** 40, isRetry: true }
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

test('a retry never reaches a server whose release ignores stamps', async () => {
  const server = new Server()
  let count = 0
  server.addService(linkService, {
    Exchange(stream: IncomingStream) {
      stream.sendMetadata(Metadata.fromHttp2Headers({ format: '5' }))
      stream.on('data', ({ frames: [{ id }] }) => {
        count++
        stream.write({ frames: [{ id, reply: { status: 200 }, end: true }] })
      })
    },
  })
  const ask = await connect(server)
  await expect(ask({ ...write, stamp })).rejects.toMatchObject({ unsent: true })
  await ask(write)
  expect([codeOf(await ask({ ...write, stamp })), count]).toEqual(['raft.stamp-refused', 1])
})
