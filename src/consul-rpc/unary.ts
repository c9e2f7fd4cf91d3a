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
import { defaultNamespace } from '../domain/namespace.ts'
import type { Choice__Output as Choice } from '../gen/hashicorp/consul/internal/operator/Choice.ts'
import type { Outcome } from '../gen/hashicorp/consul/internal/operator/Outcome.ts'
import type { ProtoGrpcType } from '../gen/operator.ts'
import { apiRequest, type ApiHandler } from '../ports/request.ts'
import { queryOf } from './methods/method.ts'

const contract = fileURLToPath(new URL('../../proto/consul/operator.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract)) as unknown as ProtoGrpcType
const { OperatorService } = loaded.hashicorp.consul.internal.operator

/** This method lists records for a mesh across peers, of which there are none. An empty message is an empty list. */
const trustBundles = '/hashicorp.consul.internal.peering.PeeringService/TrustBundleListByService'

/** The HTTP routes that must all return an empty list before a method may find nothing, and what it reads. */
interface Proof {
  readonly subject: string
  readonly paths: readonly string[]
}

/** A request that no agent of ours has passed on gets 400 here while some namespace has a peering. */
const noPeering = '/v1/imported-services'

/** These methods can only find nothing. They fail where that answer could be wrong. */
const peeringReads: Readonly<Record<string, Proof>> = {
  'peering.PeeringService/PeeringList': { subject: 'peerings', paths: [noPeering] },
  'peering.PeeringService/PeeringRead': { subject: 'peerings', paths: [noPeering] },
  'configentry.ConfigEntryService/GetResolvedExportedServices': {
    subject: 'exported services',
    paths: [noPeering, '/v1/exported-services'],
  },
}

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
  add(trustBundles, answerEmpty)
  for (const [name, proof] of Object.entries(peeringReads))
    add(
      `/hashicorp.consul.internal.${name}`,
      (call, reply) => void answerIfEmpty(call, reply, handler, proof),
    )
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

async function answerIfEmpty(
  call: BytesCall,
  reply: sendUnaryData<Buffer>,
  handler: ApiHandler,
  { subject, paths }: Proof,
): Promise<void> {
  for (const path of paths) {
    const answer = await handler(apiRequest('GET', `${path}?stale`)).catch(() => undefined)
    if (!answer || answer.status > 403)
      return reply({
        code: status.UNAVAILABLE,
        details: `the server cannot read the ${subject} now; try again`,
      })
    if (answer.status !== 200 || answer.body.toString().trim() !== '[]') {
      const details = `Consul's agents cannot read ${subject} here; ask a Proconsul agent`
      return reply({ code: status.UNIMPLEMENTED, details })
    }
  }
  answerEmpty(call, reply)
}

/** Rejects with the reason why leadership was not transferred. */
async function transferLeader(call: ServerUnaryCall<Choice, Outcome>, handler: ApiHandler): Promise<Outcome> {
  const cancellation = new Cancellation()
  call.on('cancelled', () => cancellation.cancel())
  const [token] = call.metadata.get('x-consul-token')
  const reply = await handler({
    method: 'POST',
    namespace: defaultNamespace,
    path: '/v1/operator/raft/transfer-leader',
    query: queryOf({ id: call.request.ID }),
    headers: token ? { 'x-consul-token': String(token) } : {},
    body: Buffer.alloc(0),
    cancellation,
  })
  if (reply.status !== 200) throw new Error(reply.body.toString())
  return { Success: true }
}
