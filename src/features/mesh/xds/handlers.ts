import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import { tokenOf } from '../../../api/rights.ts'
import { failure } from '../../../base/failure.ts'
import { decodeBody } from '../../../records/decode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { CertificateFiles } from '../ca/certificate-files.ts'
import { proxyReport } from '../proxy/report.ts'
import type { ProxyRow, ProxyStateName, ProxyStatus } from './status/proxy-status.ts'
import type { Reports } from './status/reports.ts'
import type { Roster } from './status/roster.ts'

export interface XdsContext {
  readonly nodeName: string
  readonly roster: Pick<Roster, 'rows'>
  readonly reports: Pick<Reports, 'take'>
  readonly files?: CertificateFiles
}

/** One row of `GET /v1/agent/connect/xds`. */
export interface StreamJson {
  readonly ProxyID: string
  /** The destination of a sidecar, or the name of a gateway. Empty until the stream has a configuration. */
  readonly Service: string
  readonly Client: string
  readonly Version: string
  readonly Protocol: ProxyStatus['dialect']
  readonly ConnectedAt: string
  readonly Configured: boolean
  /** Why the agent could not build the newest configuration, or empty. */
  readonly Problem: string
  /** Why upstreams or linked services are omitted or lack endpoints. Absent if there are no such problems. */
  readonly Missing?: readonly string[]
  readonly LastRejection: {
    readonly Type: string
    readonly Resources: readonly string[]
    readonly Message: string
    readonly At: string
    /** False once the rejected resources have been replaced or removed. */
    readonly Current: boolean
  } | null
  readonly State: ProxyStateName
  /** Why and since when the proxy is out of sync. Both are empty if it is in sync. */
  readonly Reason: string
  readonly Since: string
  readonly Connected: boolean
  /** The services whose calls the proxy refuses, because it rejected an access or TLS rule. */
  readonly Closed: readonly string[]
  /** The services for which the proxy keeps an older route or certificate. */
  readonly HeldBack: readonly { readonly Service: string; readonly Reason: string }[]
  /** Only set for a gRPC application that is an xDS server. */
  readonly Serves?: true
  /** The gateway's certificate files that the agent can read. Absent if there are none. */
  readonly CertificateFiles?: readonly Readonly<
    Record<'Subject' | 'NotBefore' | 'NotAfter' | 'Remedy', string>
  >[]
}

export function listStreams(
  { nodeName, roster, files }: Omit<XdsContext, 'reports'>,
  { rights, query }: Call,
): ApiReply {
  const all = query.has('all') ? roster.rows() : roster.rows().flatMap(asStream)
  const { rows, headers } = rights.shown(all, ({ status: { service } }) =>
    service === ''
      ? { resource: 'agent', access: 'read', name: nodeName }
      : { resource: 'service', access: 'read', name: service },
  )
  return jsonReply(
    rows.map((row) => ({ ...streamJson(row), ...filesJson(row, files) })),
    200,
    headers,
  )
}

function filesJson({ status }: ProxyRow, files: XdsContext['files']): Pick<StreamJson, 'CertificateFiles'> {
  const CertificateFiles = (files?.datesOf(status.files ?? []) ?? []).map((each) => ({
    Subject: each.subject,
    NotBefore: new Date(each.notBeforeMs).toISOString(),
    NotAfter: new Date(each.notAfterMs).toISOString(),
    Remedy: each.remedy,
  }))
  return CertificateFiles.length > 0 ? { CertificateFiles } : {}
}

/** Without `?all`, each row is an open xDS stream, which has a service only once it has a configuration. */
function asStream(row: ProxyRow): ProxyRow[] {
  const { status, isConnected } = row
  if (!isConnected || status.dialect === 'http') return []
  return [status.isConfigured || status.problem ? row : { ...row, status: { ...status, service: '' } }]
}

const reportBytesMax = 65_536

export async function takeReport({ reports }: XdsContext, { request }: Call): Promise<ApiReply> {
  if (request.body.length > reportBytesMax)
    throw failure('api.bad-request', {
      reason: `a report may have ${reportBytesMax} bytes, not ${request.body.length}`,
    })
  const report = decodeBody(request.body, (json) => proxyReport.fromJson(json))
  if (report.instance.length < 16 || report.proxyId === '' || report.service === '')
    throw failure('api.bad-request', {
      reason: 'a report needs a ProxyID, a Service, and an Instance of at least 16 characters',
    })
  await reports.take(report, tokenOf(request), request.cancellation)
  return jsonReply(true)
}

export function streamJson({ status, state, problem, isConnected }: ProxyRow): StreamJson {
  const { node, rejection } = status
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
    State: state,
    Reason: problem?.reason ?? '',
    Since: problem ? new Date(problem.sinceMs).toISOString() : '',
    Connected: isConnected,
    Closed: status.closed,
    HeldBack: status.heldBack.map(({ service, reason }) => ({ Service: service, Reason: reason })),
    ...(status.isServer && { Serves: true }),
  }
}
