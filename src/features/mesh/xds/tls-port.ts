/** Performs the TLS handshakes on `ports.grpc_tls`, using the current certificate. */
import type { Socket } from 'node:net'
import type { Server } from 'node:tls'
import type { Logger } from '../../../base/logger.ts'
import { createTlsServer } from '../../../base/tls/sockets.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { readTlsFiles } from '../../../config/tls-files.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import { causeOf, clientOf, type Refusals } from '../../../rpc/refusals.ts'
import { contextOptions } from '../../../rpc/tls-options.ts'
import type { ServingPorts } from '../../feature.ts'
import { xdsSettings } from './settings.ts'

interface Parts {
  readonly ports: Pick<ServingPorts, 'issuedCertificate'>
  readonly log: Logger
  readonly refusals: Refusals
  /** Gets each connection after its handshake. */
  readonly serve: (socket: Socket) => void
}

export interface TlsPort {
  readonly take: (socket: Socket) => void
  /** Reloads the files. If they are unusable, the previous certificate stays in use. */
  reconfigure(config: AgentConfig): void
}

const handshakeMs = 10_000

/** Returns undefined if the files are unusable. */
export function openTlsPort(config: AgentConfig, parts: Parts): TlsPort | undefined {
  const { ports, log, refusals } = parts
  let configured = read(config, log)
  let current: { readonly certificate: string; readonly server: Server } | undefined
  if (!configured) return undefined
  return {
    take(socket) {
      const settings = configured && {
        ...configured,
        ...(!configured.certificate && ports.issuedCertificate()),
      }
      if (settings?.certificate === undefined) {
        refusals.add(socket.remoteAddress ?? '', 'this agent has no certificate yet')
        return void socket.destroy()
      }
      if (current?.certificate !== settings.certificate)
        current = { certificate: settings.certificate, server: serverFor(settings, parts) }
      current.server.emit('connection', socket)
    },
    reconfigure(next) {
      configured = read(next, log) ?? configured
      current = undefined
    },
  }
}

function read(config: AgentConfig, log: Logger): TlsSettings | undefined {
  const { tls, useAutoCert } = settingsOf(config, xdsSettings)
  if (!tls) return undefined
  const { settings, problems } = readTlsFiles(tls, { isIssued: useAutoCert })
  for (const error of problems) log.error('cannot use the certificate for ports.grpc_tls', { error })
  // Without CAs, any certificate that the system trusts would pass.
  const isUnsafe = settings?.verifyIncoming && settings.authorities.length === 0
  return isUnsafe || (!settings?.certificate && !useAutoCert) ? undefined : settings
}

function serverFor(settings: TlsSettings, { serve, refusals }: Parts): Server {
  const { verifyIncoming } = settings
  const verifying = { requestCert: verifyIncoming, rejectUnauthorized: verifyIncoming }
  const options = {
    ...contextOptions(settings),
    ...verifying,
    ALPNProtocols: ['h2'],
    handshakeTimeout: handshakeMs,
  }
  const server = createTlsServer(options, (socket) => serve(socket.on('error', () => {})))
  return server.on('tlsClientError', (error, socket) => {
    refusals.add(clientOf(socket), causeOf(socket.authorizationError ?? error))
    socket.destroy()
  })
}
