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

/** These methods list peers and related records, of which there are none. An empty message is an empty list. */
const emptyLists = [
  '/hashicorp.consul.internal.peering.PeeringService/TrustBundleListByService',
  '/hashicorp.consul.internal.peering.PeeringService/PeeringList',
  '/hashicorp.consul.internal.peering.PeeringService/PeeringRead',
  '/hashicorp.consul.internal.configentry.ConfigEntryService/GetResolvedExportedServices',
]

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
  for (const path of emptyLists) server.addService({ List: { path, ...bytesOnly } }, { List: answerEmpty })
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
function answerEmpty(call: ServerUnaryCall<Buffer, Buffer>, reply: sendUnaryData<Buffer>): void {
  const option = (name: string): string => String(call.metadata.get(name)[0] ?? '')
  const waitMs = Math.min(parseDurationMs(option('max-query-time')) || waitMsMax, waitMsMax)
  const answer = (): void => {
    call.sendMetadata(Metadata.fromHttp2Headers({ index: '1' }))
    reply(null, Buffer.alloc(0))
  }
  const timer = setTimeout(answer, Number(option('min-query-index')) > 0 ? waitMs : 0)
  call.on('cancelled', () => clearTimeout(timer))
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
