/** What both ends of a stream can read, as they tell each other when it begins. */
import { Metadata, Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js'
import { afterEach, expect, test } from 'vitest'
import { LinkService } from '../../../src/agent/link/index.ts'
import { linkService } from '../../../src/agent/link/service-definition.ts'
import { newestLevel } from '../../../src/base/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { GrpcPeerTransport } from '../../../src/raft/index.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { OutgoingStream, streamOptions } from '../../../src/rpc/outgoing-stream.ts'
import { raftService } from '../../../src/raft/transport/service.ts'

const newest = [String(newestLevel)]
const ends: (() => void)[] = []
afterEach(() => {
  for (const end of ends.splice(0)) end()
})

type Target = ConstructorParameters<typeof OutgoingStream<never, unknown>>[0]

/** Resolves with the level that a server announces. */
async function levelOf(
  method: Target['method'],
  metadata: Record<string, string>,
  prepare: (server: Server) => void,
): Promise<unknown> {
  const server = new Server(streamOptions)
  prepare(server)
  ends.push(() => server.forceShutdown())
  const port = await new Promise<number>((resolve, reject) => {
    const insecure = ServerCredentials.createInsecure()
    server.bindAsync('127.0.11.4:0', insecure, (error, at) => (error ? reject(error) : resolve(at)))
  })
  return new Promise((resolve, reject) => {
    const place = { address: `127.0.11.4:${port}`, datacenter: 'dc1', credentials: plainText }
    const target = { ...place, method, metadata, openTimeoutMs: 60_000 }
    const stream = new OutgoingStream<never, unknown>(target, {
      onOpen: (told) => resolve(told.get('format')),
      onMessage: () => {},
      onEnd: (reason) => reject(new Error(reason)),
    })
    ends.push(() => stream.close())
  })
}

test('servers announce their level on links and to their peers', async () => {
  const link = new LinkService(() => Promise.reject(new Error('nobody asks')), 'dc1')
  expect(await levelOf(linkService.Exchange, { datacenter: 'dc1' }, (server) => link.addTo(server))).toEqual(
    newest,
  )

  const parts = {
    log: silentLogger,
    addressOf: () => '',
    clusterId: () => undefined,
    credentials: plainText,
  }
  const transport = new GrpcPeerTransport(parts, { node: 'b', cluster: 'dc1' })
  transport.start({ onMessages: () => {}, onLost: () => {}, onSnapshot: async () => {} })
  const names = { from: 'a', to: 'b', cluster: 'dc1' }
  expect(await levelOf(raftService.Exchange, names, (server) => transport.addTo(server))).toEqual(newest)
  await transport.close()
})

test('an agent announces its level when it opens a stream', async () => {
  let heard: unknown
  const Exchange = (stream: ServerDuplexStream<object, object>): void => {
    heard = stream.metadata.get('format')
    stream.on('error', () => {})
    stream.sendMetadata(new Metadata())
  }
  await levelOf(linkService.Exchange, {}, (server) => server.addService(linkService, { Exchange }))
  expect(heard).toEqual(newest)
})
