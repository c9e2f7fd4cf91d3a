import * as http from 'node:http'
import { type Proxy, proxyOf } from '../../../base/net/proxy.ts'
import type { CheckStatus } from '../../../state/records.ts'
import { agentThrough } from '../../../base/net/proxy-agent.ts'
import { HttpsAgent, requestHttps } from '../../../base/tls/https.ts'
import { cutBytes } from '../checks/check-output.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { BodySearch } from './body-search.ts'
import { dialErrorText, lookupFor, tlsOptions } from './dial.ts'
import { failedWith, foregone, type Probe, type ProbeResult } from './probe.ts'
import { tidyHead } from './tidy-head.ts'

type HttpAction = Extract<CheckAction, { kind: 'http' }>

const redirectsMax = 10
/** Headers that must not be sent to another host after a redirect. */
const forFirstHost = new Set(['authorization', 'cookie', 'host', 'proxy-authorization'])

// A new connection for each run, because a check must find out whether new clients can connect.
const agents = {
  'http:': new http.Agent({ keepAlive: false }),
  // Nor does a server show its certificate again in a session that is resumed.
  'https:': new HttpsAgent({ keepAlive: false, maxCachedSessions: 0 }),
}

/** 2xx is passing unless the check lists other statuses, 429 is a warning, everything else critical. Follows redirects. */
export function httpProbe(action: HttpAction, bodyBytesMax: number): Probe {
  // Without a host it means this host, as in Consul.
  const url = URL.parse(action.url.replace(/^(https?:\/\/):/i, '$1localhost:'))
  if (!url || !/^https?:$/.test(url.protocol)) {
    // In an invalid URL, the password may contain any character.
    const shown = action.url.replace(/^((?:[^:/]*:\/\/)?[^:/]*:).*@/s, '$1***@')
    const scheme = JSON.stringify(url?.protocol.slice(0, -1) ?? '')
    return foregone('critical', `Get ${JSON.stringify(shown)}: unsupported protocol scheme ${scheme}`)
  }
  const terms = { action, bodyBytesMax, url, headers: requestHeaders(action) }
  return (done) => new HttpRun(terms, done).begin()
}

/** For errors that `tidyHead` does not correct: Consul also accepts malformed bodies. */
const lenience = { insecureHTTPParser: true, maxHeaderSize: 1_048_576 }

interface Terms {
  readonly action: HttpAction
  readonly bodyBytesMax: number
  readonly url: URL
  readonly headers: http.OutgoingHttpHeaders
}

class HttpRun {
  readonly #terms: Terms
  readonly #action: HttpAction
  readonly #done: (result: ProbeResult) => void
  #request: http.ClientRequest | undefined
  #redirects = 0
  #proxy: Proxy | undefined
  /** Opens the connections through the proxy. */
  #ownAgent: http.Agent | undefined
  #timeout: Error | undefined

  constructor(terms: Terms, done: (result: ProbeResult) => void) {
    this.#terms = terms
    this.#action = terms.action
    this.#done = done
  }

  begin(): () => void {
    this.#send(this.#terms.url, this.#action.method)
    return () => {
      this.#timeout = new Error('i/o timeout')
      this.#request?.destroy(this.#timeout)
      this.#ownAgent?.destroy()
    }
  }

  #send(url: URL, method: string): void {
    const { guard } = this.#action
    // A proxy would resolve the name itself.
    this.#proxy = guard ? undefined : proxyOf(url, process.env)
    const protocol = url.protocol === 'https:' ? 'https:' : 'http:'
    const ownAgent = this.#proxy && agentThrough(this.#proxy, protocol)
    this.#ownAgent = ownAgent
    const agent = ownAgent ?? agents[protocol]
    // A redirect that changes the method to GET drops the body.
    const body = method === this.#action.method ? this.#action.body : ''
    const own = this.#headersFor(url)
    const headers = body ? { ...own, 'content-length': Buffer.byteLength(body) } : own
    const target = this.#proxy ? named(url, headers) : url
    const host = url.hostname.replace(/^\[|\]$/g, '')
    const options = { method, headers, lookup: lookupFor(host, guard), ...lenience }
    const request =
      protocol === 'https:'
        ? requestHttps(url, { ...tlsOptions(host, this.#action.tls), ...options, agent })
        : http.request(target, {
            ...options,
            agent,
            // Without an explicit port, Node.js requires both hosts to be equal.
            ...(this.#proxy && { headers: { ...headers, host: target.host } }),
          })
    request.on('close', () => ownAgent?.destroy())
    this.#request = request
    this.#listen(request, url, method)
    request.end(body)
  }

  #listen(request: http.ClientRequest, url: URL, method: string): void {
    let answered = false
    request.on('socket', tidyHead)
    request.on('response', (response) => {
      answered = true
      this.#receive(response, url, method)
    })
    const fail = (error: Error): void => {
      if (!answered) this.#fail(error, url, method)
      answered = true
    }
    request.on('error', fail)
    // Responses that switch protocols, such as 101, cause no other event.
    request.on('close', () => fail(new Error('the server switched to another protocol')))
  }

  #headersFor({ hostname }: URL): http.OutgoingHttpHeaders {
    const { headers, url } = this.#terms
    if (hostname === url.hostname) return headers
    return Object.fromEntries(Object.entries(headers).filter(([name]) => !forFirstHost.has(name)))
  }

  #receive(response: http.IncomingMessage, url: URL, method: string): void {
    const { followsRedirects, passingStatuses } = this.#action
    const isFinal = !followsRedirects || passingStatuses?.includes(response.statusCode ?? 0)
    const next = isFinal ? undefined : redirectTarget(response, url)
    if (!next) return this.#collect(response)
    // The body may never end.
    response.destroy()
    try {
      if (this.#redirects++ >= redirectsMax) throw new Error(`stopped after ${redirectsMax} redirects`)
      const code = response.statusCode ?? 0
      this.#send(next, code < 307 && method !== 'HEAD' ? 'GET' : method)
    } catch (error) {
      // The server may redirect to an invalid URL.
      this.#fail(error as Error, url, method)
    }
  }

  /** Without `bodyContains`, the status line decides the result, and an interrupted body only shortens the output. */
  #collect(response: http.IncomingMessage): void {
    const { bodyBytesMax } = this.#terms
    const { method, url, passingStatuses, bodyContains } = this.#action
    const status = statusOf(response.statusCode ?? 0, passingStatuses)
    const search = status === 'passing' && bodyContains ? new BodySearch(bodyContains) : undefined
    const chunks: Buffer[] = []
    let sizeBytes = 0
    response.on('data', (chunk: Buffer) => {
      if (sizeBytes < bodyBytesMax) chunks.push(chunk)
      sizeBytes += chunk.length
      search?.add(chunk)
      if (sizeBytes >= bodyBytesMax && (!search || search.isOver)) response.destroy()
    })
    response.on('error', () => response.destroy())
    response.on('close', () => {
      const missing = search?.fault(response.complete)
      const isUnexpected = passingStatuses && status !== 'passing'
      const fault = isUnexpected ? `expected status ${passingStatuses.join(', ')}` : missing
      const statusLine = `${response.statusCode} ${response.statusMessage}${fault ? ` (${fault})` : ''}`
      const body = cutBytes(Buffer.concat(chunks), bodyBytesMax)
      const output = `HTTP ${method} ${withoutPassword(url)}: ${statusLine} Output: ${body}`
      this.#done({ status: missing ? 'critical' : status, output })
    })
  }

  #fail(error: Error, url: URL, method: string): void {
    const verb = method.charAt(0) + method.slice(1).toLowerCase()
    const reason = dialErrorText(this.#timeout ?? error, this.#proxy?.address ?? url.hostname)
    const output = this.#proxy && reason.startsWith('dial ') ? `proxyconnect tcp: ${reason}` : reason
    this.#done(failedWith(error, `${verb} "${withoutPassword(url.href)}": ${output}`))
  }
}

/** Everybody who may read the service sees the output of its checks. */
function withoutPassword(url: string): string {
  return url.replace(/^([^:]*:[/\\]*[^:/?#]*:)[^/?#]*@/, '$1***@')
}

/** A proxy uses the host in the URL, so the `Host` header of a check must be applied there. */
function named(url: URL, { host }: http.OutgoingHttpHeaders): URL {
  return typeof host === 'string' ? new URL(`http://${host}${url.pathname}${url.search}`) : url
}

function statusOf(code: number, passing: readonly number[] | undefined): CheckStatus {
  if (passing ? passing.includes(code) : code >= 200 && code < 300) return 'passing'
  return code === 429 ? 'warning' : 'critical'
}

function redirectTarget({ statusCode = 0, headers }: http.IncomingMessage, from: URL): URL | undefined {
  const redirects = [301, 302, 303, 307, 308].includes(statusCode)
  const target = redirects && headers.location ? URL.parse(headers.location, from.href) : null
  return target && /^https?:$/.test(target.protocol) ? target : undefined
}

function requestHeaders({ headers }: HttpAction): http.OutgoingHttpHeaders {
  const sent: http.OutgoingHttpHeaders = {
    'user-agent': 'Consul Health Check',
    accept: 'text/plain, text/*, */*',
  }
  for (const [name, values] of Object.entries(headers)) {
    sent[name.toLowerCase()] = values.length === 1 ? values[0] : [...values]
  }
  return sent
}
