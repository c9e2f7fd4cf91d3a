import { fileURLToPath } from 'node:url'
import { loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import type protobuf from 'protobufjs'
import type { ProtoGrpcType } from '../../gen/link.ts'
import type { Frames } from '../../gen/proconsul/agent/v1/Frames.ts'
import { loadContract } from '../../rpc/contract.ts'
import { hasMoreValues } from '../../rpc/incoming/values.ts'

const contract = fileURLToPath(new URL('../../../proto/proconsul/agent/v1/link.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract, { longs: Number })) as unknown as ProtoGrpcType

const generic = loaded.proconsul.agent.v1.Link.service

/**
 * The maximum number of values in a message. Agents send at most 512 frames per message, each with a few
 * headers.
 */
const valuesMax = 65_536
let framesType: protobuf.Type | undefined

const typeOfFrames = (): protobuf.Type => (framesType ??= loadContract(contract).lookupType('Frames'))

/** The loader's function would first copy each frame, to convert values that have the right types already. */
const serialize = (frames: Frames): Buffer => typeOfFrames().encode(frames).finish() as Buffer

export const linkService: typeof generic = {
  Exchange: { ...generic.Exchange, requestSerialize: serialize, responseSerialize: serialize },
}

/** The definition for the server side, which limits its input because unauthenticated peers can reach it. */
export const guardedLinkService: typeof linkService = {
  Exchange: {
    ...linkService.Exchange,
    requestDeserialize(bytes) {
      if (hasMoreValues(valuesMax, typeOfFrames(), bytes)) throw new Error(`more than ${valuesMax} values`)
      return linkService.Exchange.requestDeserialize(bytes)
    },
  },
}
