/** An agent may only report for its own node, if its certificate names one. Servers forward the reports of all agents. */
import type { PeerCertificate } from 'node:tls'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { reporterOf } from '../../ports/condition-report.ts'
import { failure } from '../../base/failure.ts'
import type { Reporter } from '../../ports/conditions.ts'
import { replyOf, type ApiHandler } from '../../ports/request.ts'
import { clientAuthorityName, nodeIdOf } from '../../rpc/agent-name.ts'

type Servers = Pick<ServerDirectory, 'byId'>

export function onlyOwnReports(next: ApiHandler, servers: Servers): ApiHandler {
  return (request) => {
    const reporter = reporterOf(request)
    const certificate = reporter && request.peer?.certificate?.()
    if (!reporter || !certificate || mayReport(certificate, reporter, servers)) return next(request)
    const reason = `the certificate of this agent does not belong to node ${JSON.stringify(reporter.node)}`
    return Promise.resolve(replyOf(failure('access.refused', { reason })))
  }
}

function mayReport(certificate: PeerCertificate, { id, node }: Reporter, servers: Servers): boolean {
  if (certificate.issuer?.CN === clientAuthorityName) return certificate.subject.CN === node
  const ownId = nodeIdOf(certificate)
  return ownId === undefined || ownId === id || servers.byId(ownId) !== undefined
}
