import { fileURLToPath } from 'node:url'
import { loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import protobuf from 'protobufjs'
import type { ProtoGrpcType } from '../../gen/link.ts'
import { hasMoreValues } from '../../rpc/incoming/values.ts'

const contract = fileURLToPath(new URL('../../../proto/proconsul/agent/v1/link.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract, { longs: Number })) as unknown as ProtoGrpcType

export const linkService = loaded.proconsul.agent.v1.Link.service

/** Agents send at most 512 frames in a message, each with a few headers. */
const valuesMax = 65_536
let framesType: protobuf.Type | undefined

/** In a package, the contract is already parsed. */
const rootOf = (given: string | protobuf.INamespace): protobuf.Root =>
  typeof given === 'string' ? protobuf.loadSync(given) : protobuf.Root.fromJSON(given)

/** For the server's end, which anybody may reach. */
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

/** A key in the metadata of a stream. Without it, a server of 0.5.0 takes the agent for one that does not report its readers. */
export const currentAgentKey = 'link-revision'
