import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { StreamStatus } from './stream.ts'

export interface XdsContext {
  readonly nodeName: string
  streams(): readonly StreamStatus[]
}

/** One row of `GET /v1/agent/connect/xds`. */
export interface StreamJson {
  readonly ProxyID: string
  /** The destination of a sidecar, or the name of a gateway. Empty until the stream has a configuration. */
  readonly Service: string
  readonly Client: string
  readonly Version: string
  readonly Protocol: StreamStatus['dialect']
  readonly ConnectedAt: string
  readonly Configured: boolean
  /** Why the agent could not build the newest configuration, or empty. */
  readonly Problem: string
  /** Why upstreams or linked services are left out or lack endpoints. Absent if none is. */
  readonly Missing?: readonly string[]
  readonly LastRejection: {
    readonly Type: string
    readonly Resources: readonly string[]
    readonly Message: string
    readonly At: string
    /** False once the rejected resources have been replaced or removed. */
    readonly Current: boolean
  } | null
}

export function listStreams({ nodeName, streams }: XdsContext, { rights }: Call): ApiReply {
  const { rows, headers } = rights.shown(streams(), ({ service }) =>
    service === ''
      ? { resource: 'agent', access: 'read', name: nodeName }
      : { resource: 'service', access: 'read', name: service },
  )
  return jsonReply(rows.map(streamJson), 200, headers)
}

function streamJson({ node, rejection, ...status }: StreamStatus): StreamJson {
  return {
    ProxyID: node.id,
    Service: status.service,
    Client: node.userAgent,
    Version: node.version,
    Protocol: status.dialect,
    ConnectedAt: new Date(status.startMs).toISOString(),
    Configured: status.isConfigured,
    Problem: status.problem ?? '',
    ...(status.missing.length > 0 && { Missing: status.missing }),
    LastRejection: rejection
      ? {
          Type: rejection.type,
          Resources: rejection.names,
          Message: rejection.message,
          At: new Date(rejection.atMs).toISOString(),
          Current: rejection.isCurrent,
        }
      : null,
  }
}
