import { fileURLToPath } from 'node:url'
import { loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import type { ProtoGrpcType } from '../../gen/link.ts'

const contract = fileURLToPath(new URL('../../../proto/proconsul/agent/v1/link.proto', import.meta.url))
const loaded = loadPackageDefinition(loadSync(contract, { longs: Number })) as unknown as ProtoGrpcType

export const linkService = loaded.proconsul.agent.v1.Link.service

/** A key in the metadata of a stream. Agents of 0.3 do not send it. */
export const currentAgentKey = 'link-revision'
