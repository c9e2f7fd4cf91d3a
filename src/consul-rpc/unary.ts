/** Unary gRPC calls. Most methods are called over yamux instead. */
import { fileURLToPath } from 'node:url'
import {
  loadPackageDefinition,
  Metadata,
  status,
  type sendUnaryData,
  type Server,
  type ServerUnaryCall,
} from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import { Cancellation } from '../base/cancellation.ts'
import { parseDurationMs } from '../base/duration.ts'
import type { Choice__Output as Choice } from '../gen/hashicorp/consul/internal/operator/Choice.ts'
import type { Outcome } from '../gen/hashicorp/consul/internal/operator/Outcome.ts'
import type { ProtoGrpcType } from '../gen/operator.ts'
import type { ApiHandler } from '../ports/request.ts'
import { queryOf } from './methods/method.ts'

const contract = fileURLToPath(new URL('../../proto/consul/operator.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract)) as unknown as ProtoGrpcType
const { OperatorService } = loaded.hashicorp.consul.internal.operator

/** These methods list records for a mesh across peers, of which there are none. An empty message is an empty list. */
const emptyLists = [
  '/hashicorp.consul.internal.peering.PeeringService/TrustBundleListByService',
  '/hashicorp.consul.internal.configentry.ConfigEntryService/GetResolvedExportedServices',
]

/** These find nothing until the datacenter has a peering. From then on they fail, because that answer would be wrong. */
const peeringReads = [
  '/hashicorp.consul.internal.peering.PeeringService/PeeringList',
  '/hashicorp.consul.internal.peering.PeeringService/PeeringRead',
]

type BytesCall = ServerUnaryCall<Buffer, Buffer>

const same = (bytes: Buffer): Buffer => bytes
const bytesOnly = {
  requestStream: false,
  responseStream: false,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
} as const

export function addUnaryMethods(server: Server, handler: ApiHandler): void {
  const add = (path: string, answer: typeof answerEmpty): void => {
    const List: typeof answer = (call, reply) => afterWait(call, () => answer(call, reply))
    server.addService({ List: { path, ...bytesOnly } }, { List })
  }
  for (const path of emptyLists) add(path, answerEmpty)
  for (const path of peeringReads) add(path, (call, reply) => void answerUnlessPeered(call, reply, handler))
  server.addService(OperatorService.service, {
    TransferLeader(call: ServerUnaryCall<Choice, Outcome>, reply: sendUnaryData<Outcome>): void {
      void transferLeader(call, handler).then(
        (outcome) => reply(null, outcome),
        (error: Error) => reply({ code: status.UNKNOWN, details: error.message }),
      )
    },
  })
}

const waitMsMax = 600_000

/** Every sidecar follows such a list, and queries again immediately, so a call with an index blocks until its timeout. */
function afterWait(call: BytesCall, answer: () => void): void {
  const option = (name: string): string => String(call.metadata.get(name)[0] ?? '')
  const waitMs = Math.min(parseDurationMs(option('max-query-time')) || waitMsMax, waitMsMax)
  const timer = setTimeout(answer, Number(option('min-query-index')) > 0 ? waitMs : 0)
  call.on('cancelled', () => clearTimeout(timer))
}

function answerEmpty(call: BytesCall, reply: sendUnaryData<Buffer>): void {
  call.sendMetadata(Metadata.fromHttp2Headers({ index: '1' }))
  reply(null, Buffer.alloc(0))
}

/** That route needs no rights, and answers 400 exactly while some namespace has a peering. */
async function answerUnlessPeered(
  call: BytesCall,
  reply: sendUnaryData<Buffer>,
  handler: ApiHandler,
): Promise<void> {
  const question = {
    method: 'GET',
    path: '/v1/imported-services',
    query: 'stale',
    headers: {},
    body: Buffer.alloc(0),
  }
  const answer = await handler({ ...question, cancellation: new Cancellation() }).catch(() => undefined)
  if (answer?.status !== 400) return answerEmpty(call, reply)
  reply({
    code: status.UNIMPLEMENTED,
    details: "Consul's agents cannot read peerings here; ask a Proconsul agent",
  })
}

/** Rejects with the reason why leadership was not transferred. */
async function transferLeader(call: ServerUnaryCall<Choice, Outcome>, handler: ApiHandler): Promise<Outcome> {
  const cancellation = new Cancellation()
  call.on('cancelled', () => cancellation.cancel())
  const [token] = call.metadata.get('x-consul-token')
  const reply = await handler({
    method: 'POST',
    path: '/v1/operator/raft/transfer-leader',
    query: queryOf({ id: call.request.ID }),
    headers: token ? { 'x-consul-token': String(token) } : {},
    body: Buffer.alloc(0),
    cancellation,
  })
  if (reply.status !== 200) throw new Error(reply.body.toString())
  return { Success: true }
}
