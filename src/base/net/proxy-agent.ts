/** Connections through the proxy in the environment. */
import * as http from 'node:http'
import type { AgentOptions, RequestOptions } from 'node:https'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { connectTls } from '../tls/sockets.ts'
import { HttpsAgent, requestHttps } from '../tls/https.ts'
import { formatAddress } from './address.ts'
import type { Proxy } from './proxy.ts'

/** For requests with this protocol. `proxy` undefined: connects directly. */
export function agentThrough(
  proxy: Proxy | undefined,
  protocol: string,
  options: AgentOptions = {},
): http.Agent {
  if (protocol === 'https:') return proxy ? new TunnelAgent(proxy, options) : new HttpsAgent(options)
  if (!proxy) return new http.Agent(options)
  const agent = new http.Agent({ ...options, proxyEnv: { HTTP_PROXY: proxy.url } })
  const { protocol: toProxy, hostname, port } = new URL(proxy.url)
  if (toProxy !== 'https:') return agent
  // Node.js would open this connection with its own defaults.
  const host = hostname.replace(/^\[|\]$/g, '')
  agent.createConnection = () =>
    connectTls({ host, port: Number(port || 443), servername: isIP(host) ? '' : host })
  return agent
}

type Connected = (error: Error | null, socket?: Duplex) => void

/** Node.js can create such tunnels itself, but then a request cannot be aborted while the proxy does not respond. */
class TunnelAgent extends HttpsAgent {
  readonly #proxy: URL
  readonly #waiting = new Set<http.ClientRequest>()

  constructor({ url }: Proxy, options: AgentOptions) {
    super(options)
    this.#proxy = new URL(url)
  }

  override createConnection(options: RequestOptions, connected: Connected): undefined {
    const { protocol, username, password } = this.#proxy
    const target = formatAddress({ host: options.host ?? '', port: Number(options.port) })
    const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`)
    const { signal } = options
    const request = (protocol === 'https:' ? requestHttps : http.request)(this.#proxy, {
      method: 'CONNECT',
      path: target,
      agent: false,
      ...(signal && { signal }),
      headers: {
        host: target,
        ...(username && { 'proxy-authorization': `Basic ${login.toString('base64')}` }),
      },
    })
    this.#waiting.add(request)
    request.on('close', () => this.#waiting.delete(request))
    request.on('connect', ({ statusCode, statusMessage }, tunnel) => {
      if (statusCode !== 200) {
        tunnel.destroy()
        connected(new Error(`the proxy refused to connect to ${target}: ${statusCode} ${statusMessage}`))
        return
      }
      const secured = { ...options, socket: tunnel } as RequestOptions
      const socket = super.createConnection(secured) as Duplex
      socket.on('close', () => tunnel.destroy())
      connected(null, socket)
    })
    request.on('error', connected)
    request.end()
  }

  /** Also aborts tunnels that are still being opened. */
  override destroy(): void {
    for (const request of this.#waiting) request.destroy()
    super.destroy()
  }
}
