/** Opens the connections of `node:http`: directly or in a tunnel through a proxy, with or without TLS. */
import { once } from 'node:events'
import { Agent, type AgentOptions, request } from 'node:http'
import type { RequestOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { expectingBytes } from '../../system/node-internals/sockets.ts'
import { connectAddress, dial, nameIn, type Destination } from '../dial/connect.ts'
import type { Lookup } from '../dial/lookup.ts'
import { type Address, formatAddress } from '../../base/address.ts'
import { isSocks, type Proxy } from '../proxy.ts'
import { userAgent } from '../../base/version.ts'
import { toProxyOptions } from './endpoints.ts'
import { openSocks } from './socks.ts'

export interface DialSettings {
  /** Aborts a connection that is still being opened. Node.js does not pass `signal` on to an agent. */
  readonly dialSignal?: AbortSignal | undefined
  readonly dialLookup?: Lookup | undefined
  /** If set, the request gets its connection only after the TLS handshake, or fails with `Http2Chosen`. */
  readonly ALPNProtocols?: string[]
}

/** Nothing was sent. The caller takes over the connection. */
export class Http2Chosen extends Error {
  readonly socket: Duplex

  constructor(socket: Duplex) {
    super('the server has chosen HTTP/2')
    this.socket = socket
  }
}

type ConnectOptions = RequestOptions & DialSettings
type Connected = (error: Error | null, socket?: Duplex) => void

/** With `proxy`, each connection is a tunnel. Node.js has built-in tunnels, but they cannot be aborted while the proxy does not respond. */
export async function createAgent(protocol: string, options: AgentOptions, proxy?: Proxy): Promise<Agent> {
  // Loading TLS takes longer than most commands need for their request.
  const tls = protocol === 'https:' ? await import('../tls/https.ts') : undefined
  // A server does not present its certificate again in a resumed session, and clients that share an agent may trust different CAs.
  const secure = tls && new tls.HttpsAgent({ ...options, maxCachedSessions: 0 })
  const agent = secure ?? new Agent(options)
  const startTls = secure?.createConnection.bind(secure)
  const over = (transport: Duplex, wanted: ConnectOptions): Duplex => {
    if (!startTls) return transport
    try {
      const socket = startTls({ ...wanted, socket: transport } as RequestOptions) as Duplex
      return socket.on('close', () => transport.destroy())
    } catch (error) {
      // The client's certificate or key is unusable.
      transport.destroy()
      throw error
    }
  }
  agent.createConnection = (wanted: ConnectOptions, connected?: unknown) => {
    if (!proxy && !wanted.ALPNProtocols && nameIn(wanted as Destination) === undefined)
      return over(connectAddress(wanted as Destination), wanted)
    open(wanted, proxy)
      .then((transport) => negotiated(over(transport, wanted), wanted))
      .then(expectingBytes)
      .then((socket) => (connected as Connected)(null, socket), connected as Connected)
    return undefined
  }
  return agent
}

async function negotiated(
  socket: Duplex,
  { ALPNProtocols, dialSignal: signal }: ConnectOptions,
): Promise<Duplex> {
  if (!ALPNProtocols) return socket
  signal?.addEventListener('abort', () => socket.destroy())
  await once(
    socket.on('error', () => {}),
    'secureConnect',
    { signal },
  )
  if ((socket as TLSSocket).alpnProtocol === 'h2') throw new Http2Chosen(socket)
  return socket
}

function open(wanted: ConnectOptions, proxy: Proxy | undefined): Promise<Duplex> {
  const { dialSignal: signal, dialLookup: lookup } = wanted
  if (!proxy) return dial(wanted as Destination, { signal, lookup })
  const target = { host: wanted.host ?? '', port: Number(wanted.port) }
  return isSocks(proxy) ? openSocks(new URL(proxy.url), target, signal) : openTunnel(proxy, target, signal)
}

async function openTunnel(proxy: Proxy, address: Address, signal: AbortSignal | undefined): Promise<Duplex> {
  const target = formatAddress(address)
  const options = toProxyOptions(proxy, target, { host: target, 'user-agent': userAgent })
  const agent = await createAgent(options.protocol ?? '', {})
  const own: DialSettings = { dialSignal: signal }
  return new Promise((resolve, reject) => {
    const opening = request({ ...options, ...own, method: 'CONNECT', agent, signal })
    opening.on('connect', ({ statusCode, statusMessage }, tunnel) => {
      if (statusCode === 200) return resolve(tunnel)
      tunnel.destroy()
      reject(new Error(`the proxy refused to connect to ${target}: ${statusCode} ${statusMessage}`))
    })
    opening.on('error', reject).end()
  })
}
