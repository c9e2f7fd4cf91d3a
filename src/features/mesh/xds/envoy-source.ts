/** The resources of an Envoy whose node ID is a proxy or gateway of this agent. */
import { tokenHeader } from '../../../api/rights.ts'
import type { Logger } from '../../../base/logger.ts'
import { apiCall, type ApiHandler } from '../../../ports/request.ts'
import type { CertificateFile } from '../ca/certificate-files.ts'
import { entryLabel } from '../entries/entry.ts'
import { loadingIn } from './loading.ts'
import { reloadedLinks } from '../envoy/file-secrets.ts'
import { envoyResources, loadGatewayResources } from '../envoy/resources.ts'
import { WatchEnded, type MeshWatch, type ProxyState } from '../watch/proxy-state.ts'
import {
  StreamError,
  type Client,
  type Configuration,
  type ResourceSource,
  type StatusName,
} from './source.ts'
import { envoyVersions, isOlderThanTested } from './versions.ts'

interface Parts {
  readonly watch: Pick<MeshWatch, 'watchProxy'>
  readonly api: ApiHandler
  readonly log: Logger
  readonly nodeName: string
}

const statusOf: Readonly<Record<WatchEnded['reason'], StatusName>> = {
  denied: 'PERMISSION_DENIED',
  deregistered: 'ABORTED',
  unsupported: 'FAILED_PRECONDITION',
}

export function envoySource(parts: Parts): ResourceSource {
  return (client) => (client.node.id === '' ? undefined : { configurations: follow(client, parts) })
}

async function* follow(client: Client, parts: Parts): AsyncGenerator<Configuration> {
  const { node, token, cancellation } = client
  const nodeName = node.metadata['node_name'] ?? parts.nodeName
  if (nodeName.toLowerCase() !== parts.nodeName.toLowerCase()) {
    const reason = `this agent configures only its own proxies; connect to the agent on node ${JSON.stringify(nodeName)}`
    throw new StreamError('FAILED_PRECONDITION', reason)
  }
  await noteIfUnknown(client, parts)
  let logged: readonly string[] | undefined
  try {
    for await (const state of parts.watch.watchProxy({ proxy: node.id, token, cancellation })) {
      if (!logged) warnIfOld(client, parts)
      for (const problem of state.problems)
        if (!logged?.includes(problem))
          parts.log.warn("a proxy's configuration is incomplete", { proxy: node.id, problem })
      logged = state.problems
      if (state.kind === 'api-gateway' || state.kind === 'mesh-gateway')
        await loadGatewayResources(state.kind)
      yield configurationOf(state)
    }
  } catch (error) {
    throw error instanceof WatchEnded ? new StreamError(statusOf[error.reason], error.message) : error
  }
}

function configurationOf(state: ProxyState): Configuration {
  const { kind, name, proxy } = state.registration
  const service = kind === 'connect-proxy' ? proxy.destinationServiceName : name
  return {
    service,
    permission: { resource: 'service', access: 'write', name: service },
    resources: () => envoyResources(state),
    isLoading: state.isPartial ? lazyLoadingIn(state) : undefined,
    missing: state.problems,
    heldBack: state.heldBack,
    validUntilMs: lastExpiryIn(state),
    files: filesIn(state),
  }
}

function filesIn(state: ProxyState): CertificateFile[] {
  if (state.kind === 'api-gateway') {
    const remedy = 'move new files to its paths'
    return state.bound.certificates
      .filter(({ kind }) => kind === 'file-system-certificate')
      .map((each) => ({ path: each.certificate, subject: entryLabel(each).slice(0, 100), remedy }))
  }
  if (state.kind !== 'terminating-gateway') return []
  const reloaded = reloadedLinks(state.services)
  return state.services
    .flatMap(({ link }) => {
      const { certFile, caFile } = link
      const remedy = reloaded.has(link) ? 'renew the file' : 'renew the file, and restart the gateway'
      return [
        { path: certFile, subject: 'the CertFile of a terminating gateway', remedy },
        { path: caFile, subject: 'the CAFile of a terminating gateway', remedy, isBundle: true },
      ]
    })
    .filter(({ path }) => path !== '')
}

function lastExpiryIn(state: ProxyState): number | undefined {
  if (state.kind === 'mesh-gateway') return undefined
  const leaves = state.kind === 'terminating-gateway' ? state.services.map(({ leaf }) => leaf) : [state.leaf]
  return leaves.length > 0
    ? leaves.reduce((lastMs, leaf) => Math.max(lastMs, leaf.validBeforeMs), 0)
    : undefined
}

function lazyLoadingIn(state: ProxyState): Configuration['isLoading'] {
  let isLoading: Configuration['isLoading']
  return (type, name) => (isLoading ??= loadingIn(state))(type, name)
}

/** An Envoy that was started under Consul connects without our CLI, which would have warned. */
function warnIfOld({ node }: Client, { log }: Parts): void {
  if (!isOlderThanTested(node.version)) return
  log.warn('this Envoy is older than any that was tested with Proconsul; upgrade it', {
    proxy: node.id,
    version: node.version.slice(0, 64),
    oldest: envoyVersions.at(-1) ?? '',
  })
}

async function noteIfUnknown({ node, token }: Client, { api, log }: Parts): Promise<void> {
  const request = apiCall('GET /v1/agent/service/{id}', { path: { id: node.id } })
  const { status } = await api({ ...request, headers: token === undefined ? {} : { [tokenHeader]: token } })
  if (status === 404)
    log.warn(
      'Envoy waits for a proxy that is not registered; register it with this agent, or correct -proxy-id',
      {
        proxy: node.id.slice(0, 256),
      },
    )
}
