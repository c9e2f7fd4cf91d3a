/** Single calls of Consul's agents over gRPC. */
import { Client, credentials, Metadata, Server, ServerCredentials, type ServiceError } from '@grpc/grpc-js'
import { afterEach, expect, test } from 'vitest'
import { addUnaryMethods } from '../../src/consul-rpc/unary.ts'
import type { ApiHandler, ApiReply, ApiRequest } from '../../src/ports/request.ts'

const endings: (() => void)[] = []
afterEach(() => {
  for (const end of endings.splice(0)) end()
})

/** Returns what calls a method with the bytes of a message. */
async function serve(
  handler: ApiHandler,
  options: Readonly<Record<string, string>> = {},
): Promise<(path: string, request?: string) => Promise<Buffer>> {
  const server = new Server()
  addUnaryMethods(server, handler)
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.107.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  )
  const client = new Client(`127.0.107.1:${port}`, credentials.createInsecure())
  endings.push(
    () => client.close(),
    () => server.forceShutdown(),
  )
  const metadata = Metadata.fromHttp2Headers(options)
  metadata.set('x-consul-token', 'secret')
  const same = (bytes: Buffer): Buffer => bytes
  return (path, request = '') =>
    new Promise((resolve, reject) => {
      const answered = (error: ServiceError | null, reply?: Buffer): void =>
        error ? reject(error) : resolve(reply as Buffer)
      client.makeUnaryRequest(path, same, same, Buffer.from(request, 'latin1'), metadata, answered)
    })
}

const transfer = '/hashicorp.consul.internal.operator.OperatorService/TransferLeader'

test('the leadership moves to the server that is named', async () => {
  const requests: ApiRequest[] = []
  let reply: ApiReply = { status: 200, headers: {}, body: Buffer.from('{"Success":true}') }
  const call = await serve(async (request) => {
    requests.push(request)
    return reply
  })
  // The first field is text of two bytes. In the answer, it is true.
  expect([...(await call(transfer, '\n\x02s2'))]).toEqual([8, 1])
  expect(requests).toMatchObject([
    {
      method: 'POST',
      path: '/v1/operator/raft/transfer-leader',
      query: 'id=s2',
      headers: { 'x-consul-token': 'secret' },
    },
  ])
  reply = { status: 500, headers: {}, body: Buffer.from('cannot find peer') }
  await expect(call(transfer)).rejects.toMatchObject({ details: 'cannot find peer' })
})

const reads = [
  'peering.PeeringService/TrustBundleListByService',
  'peering.PeeringService/PeeringList',
  'peering.PeeringService/PeeringRead',
  'configentry.ConfigEntryService/GetResolvedExportedServices',
]
const [empty, refused, unknown] = [/^0$/, /ask a Proconsul agent/, /try again/]

test.each<readonly [string, Record<string, readonly [number, string]>, readonly RegExp[]]>([
  ['nothing is peered or exported', {}, [empty, empty, empty, empty]],
  ['a peering exists', { imported: [400, ''] }, [empty, refused, refused, refused]],
  ['the entry exports something', { exported: [200, '[{}]'] }, [empty, empty, empty, refused]],
  ['the entry needs rights', { exported: [403, ''] }, [empty, empty, empty, refused]],
  ['the server cannot tell', { imported: [500, ''] }, [empty, unknown, unknown, unknown]],
])('the reads about peers are empty only if that is true: %s', async (_, answers, expected) => {
  const call = await serve(async ({ path }) => {
    const [status, text] = answers[path.replace(/^\/v1\/|-services$/g, '')] ?? [200, '[]']
    return { status, headers: {}, body: Buffer.from(text) }
  })
  const outcomes = reads.map((name) =>
    call(`/hashicorp.consul.internal.${name}`).then(({ length }) => String(length), String),
  )
  expect(await Promise.all(outcomes)).toEqual(expected.map((pattern) => expect.stringMatching(pattern)))
})

test('an empty list blocks for a caller that knows it, until its time is over', async () => {
  const path = '/hashicorp.consul.internal.peering.PeeringService/TrustBundleListByService'
  const waiting = async (time: string): Promise<string> => {
    const call = await serve(() => expect.unreachable(), { 'min-query-index': '7', 'max-query-time': time })
    return call(path).then(() => time, String)
  }
  expect(await Promise.race([waiting('10m0s'), waiting('200ms')])).toBe('200ms')
})
