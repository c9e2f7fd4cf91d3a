/** Connections through the proxy in the environment. */
import * as http from 'node:http'
import * as https from 'node:https'
import type { Duplex } from 'node:stream'
import { formatAddress } from './address.ts'
import type { Proxy } from './proxy.ts'

/** For requests with this protocol. `proxy` undefined: connects directly. */
export function agentThrough(
  proxy: Proxy | undefined,
  protocol: string,
  options: https.AgentOptions = {},
): http.Agent {
  if (protocol === 'https:') return proxy ? new TunnelAgent(proxy, options) : new https.Agent(options)
  return new http.Agent(proxy ? { ...options, proxyEnv: { HTTP_PROXY: proxy.url } } : options)
}

type Connected = (error: Error | null, socket?: Duplex) => void

/** Node.js can create such tunnels itself, but then a request cannot be aborted while the proxy does not respond. */
class TunnelAgent extends https.Agent {
  readonly #proxy: URL
  readonly #waiting = new Set<http.ClientRequest>()

  constructor({ url }: Proxy, options: https.AgentOptions) {
    super(options)
    this.#proxy = new URL(url)
  }

  override createConnection(options: https.RequestOptions, connected: Connected): undefined {
    const { protocol, username, password } = this.#proxy
    const target = formatAddress({ host: options.host ?? '', port: Number(options.port) })
    const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`)
    const { signal } = options
    const request = (protocol === 'https:' ? https : http).request(this.#proxy, {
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
      const secured = { ...options, socket: tunnel } as https.RequestOptions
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
