/** Determines who can use this agent according to its configuration, and what may be open by mistake. */
import { formatAddress, isAnyAddress, type Address } from '../base/address.ts'
import { isLoopback } from '../net/dial/loopback.ts'
import { isPrivate } from './addresses.ts'
import type { AgentConfig } from './config.ts'
import { listenersFor } from './namespace-listeners.ts'
import { describeServerPort } from './server-port.ts'

/** Whether requests without a token are denied. */
export const needsToken = ({ acl }: AgentConfig): boolean =>
  acl.enabled && !acl.trial && acl.defaultPolicy === 'deny'

const isOpen = (host: string): boolean => !isLoopback(host)
const isPublic = (host: string): boolean => isOpen(host) && (isAnyAddress(host) || !isPrivate({ ip: host }))

/** A phrase for each port, shown when the agent starts. */
export function describeHttp(config: AgentConfig, hosts: readonly string[] = config.clientHosts): string {
  return `${hosts.some(isOpen) ? callers(config) : 'only for this host'}, not encrypted`
}

export function describeHttps(config: AgentConfig, hosts: readonly string[] = config.httpsHosts): string {
  if (config.tls.https.verifyIncoming) return 'for clients with a certificate, encrypted'
  return `${hosts.some(isOpen) ? callers(config) : 'only for this host'}, encrypted`
}

export function describeServer(config: AgentConfig): string {
  const { summary } = describeServerPort(config)
  return isOpen(config.bindHost) ? summary : summary.replace('open to everyone', 'only for this host')
}

const callers = (config: AgentConfig): string =>
  needsToken(config) ? 'for clients with a token' : 'open to everyone'

/** One sentence with a remedy for each dangerous combination of settings. */
export function dangersOf(config: AgentConfig): string[] {
  return [...openApi(config), ...foreignPrograms(config), ...weakTls(config), ...openServerPort(config)]
}

function addressesOf(config: AgentConfig, protocol: 'http' | 'https'): readonly Address[] {
  const hosts = protocol === 'http' ? config.clientHosts : config.httpsHosts
  return [
    ...hosts.map((host) => ({ host, port: config.ports[protocol] })),
    ...listenersFor(config.namespaceListeners, protocol),
  ]
}

function openApi(config: AgentConfig): string[] {
  if (needsToken(config)) return []
  const { verifyIncoming } = config.tls.https
  const plain = addressesOf(config, 'http')
  const secure = addressesOf(config, 'https')
  const places = [...plain, ...(verifyIncoming ? [] : secure)]
    .filter(({ host }) => isPublic(host))
    .map(formatAddress)
  const open = plain.filter(({ host }) => isOpen(host)).map(formatAddress)
  const andListeners = config.namespaceListeners.some(({ host }) => isOpen(host))
    ? ' and namespace_listeners'
    : ''
  return [
    ...(places.length > 0
      ? [
          `anyone who can connect to ${places.join(' or ')} can read and change everything: enable access ` +
            `control (acl), or set client_addr${andListeners} to an address that only trusted hosts can reach`,
        ]
      : []),
    ...(secure.length > 0 && verifyIncoming && open.length > 0
      ? [
          `tls.https.verify_incoming does not protect plain HTTP on ${open.join(' and ')}: set ports.http to -1, ` +
            `or addresses.http${andListeners} to 127.0.0.1`,
        ]
      : []),
  ]
}

/** Ways for others to run programs on this host. */
function foreignPrograms(config: AgentConfig): string[] {
  const { checks, http, remoteExec } = config
  if (needsToken(config)) return []
  return [
    ...(checks.scripts === 'all' && http.writersFrom.length === 0
      ? [
          'enable_script_checks without http_config.allow_write_http_from lets anyone who can connect to the HTTP ' +
            'port run programs on this host: use enable_local_script_checks instead, or enable access control (acl)',
        ]
      : []),
    ...(remoteExec
      ? [
          'disable_remote_exec = false lets anyone who can write keys run programs on this host: enable access ' +
            'control (acl)',
        ]
      : []),
  ]
}

function weakTls(config: AgentConfig): string[] {
  const { tls } = config
  const used = [tls.internalRpc, ...(addressesOf(config, 'https').length > 0 ? [tls.https] : [])]
  if (!used.some(({ minVersion }) => minVersion === 'TLSv1' || minVersion === 'TLSv1.1')) return []
  return ['tls_min_version allows versions of TLS that are no longer secure: set it to TLSv1_2, or remove it']
}

function openServerPort(config: AgentConfig): string[] {
  const isOpenToAll = describeServerPort(config).summary.startsWith('open')
  return isOpenToAll ? serverPortAdvice(config) : []
}

/** Hardening recommendations for a configuration that is not dangerous. */
export function recommendationsFor(config: AgentConfig): string[] {
  return openServerPort(config).length > 0 ? [] : serverPortAdvice(config)
}

function serverPortAdvice(config: AgentConfig): string[] {
  const { summary, advice } = describeServerPort(config)
  if (!config.server || !isOpen(config.bindHost) || advice === undefined) return []
  return [`the server port ${config.ports.server} is ${summary}: ${advice}`]
}
