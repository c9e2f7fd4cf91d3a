import { fileURLToPath } from 'node:url'
import { loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import protobuf from 'protobufjs'
import type { ProtoGrpcType } from '../../gen/link.ts'
import { hasMoreValues } from '../../rpc/incoming/values.ts'

const contract = fileURLToPath(new URL('../../../proto/proconsul/agent/v1/link.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract, { longs: Number })) as unknown as ProtoGrpcType

export const linkService = loaded.proconsul.agent.v1.Link.service

/** The maximum number of values in a message. Agents send at most 512 frames per message, each with a few headers. */
const valuesMax = 65_536
let framesType: protobuf.Type | undefined

/** In a packaged build, the protocol definition is already parsed. */
const rootOf = (given: string | protobuf.INamespace): protobuf.Root =>
  typeof given === 'string' ? protobuf.loadSync(given) : protobuf.Root.fromJSON(given)

/** The definition for the server side, which limits its input because unauthenticated peers can reach it. */
export const guardedLinkService: typeof linkService = {
  Exchange: {
    ...linkService.Exchange,
    requestDeserialize(bytes) {
      framesType ??= rootOf(contract).lookupType('Frames')
      if (hasMoreValues(valuesMax, framesType, bytes)) throw new Error(`more than ${valuesMax} values`)
      return linkService.Exchange.requestDeserialize(bytes)
    },
  },
}
