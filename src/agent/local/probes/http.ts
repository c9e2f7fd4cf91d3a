import { finished } from 'node:stream'
import { Cancellation } from '../../../base/cancellation.ts'
import {
  HttpClient,
  type HttpError,
  type HttpRequest,
  type ResponseStream,
} from '../../../net/http/client.ts'
import type { CheckStatus } from '../../../state/records.ts'
import { cutBytes } from '../checks/check-output.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { BodySearch } from './body-search.ts'
import { dialErrorText, lookupFor, tlsOptions } from './dial.ts'
import { failedWith, fixedProbe, type Probe, type ProbeResult } from './probe.ts'
import { normalizeHead } from './normalize-head.ts'

type HttpAction = Extract<CheckAction, { kind: 'http' }>

/** Such as `http://[fe80::1%25eth0]`, where `%25` is the escaped percent sign. */
const zoned = /^(https?:\/\/(?:[^/?#@[]*@)?\[[\da-f:]+)%(?:25)?([\w.-]+)\]/i

/** 2xx is passing unless the check lists other statuses, 429 is a warning, everything else critical. Follows redirects. */
export function httpProbe(action: HttpAction, bodyBytesMax: number): Probe {
  const zone = zoned.exec(action.url)?.[2]
  // Without a host it means this host, as in Consul.
  const url = URL.parse(action.url.replace(zoned, '$1]').replace(/^(https?:\/\/):/i, '$1localhost:'))
  if (!url || !/^https?:$/.test(url.protocol)) {
    // In an invalid URL, the password may contain any character.
    const shown = action.url.replace(/^((?:[^:/]*:\/\/)?[^:/]*:).*@/s, '$1***@')
    const scheme = JSON.stringify(url?.protocol.slice(0, -1) ?? '')
    return fixedProbe('critical', `Get ${JSON.stringify(shown)}: unsupported protocol scheme ${scheme}`)
  }
  // Opens a new connection for each run, because a check must find out whether new clients can connect.
  const client = new HttpClient({
    tls: (host) => tlsOptions(host, action.tls),
    lookupFor: (host) => lookupFor(host, action.guard),
    zone,
    // A proxy would resolve the name itself, and does not have this host's interfaces.
    ...((action.guard ?? zone) && { environment: {} }),
  })
  const request = requestOf(action, url)
  return (done) => {
    const run = new Cancellation()
    const send = (
      asked: HttpRequest,
      onEnd: (result: ProbeResult, response?: ResponseStream) => void,
    ): void =>
      void client.open({ ...asked, signal: run.signal }).then(
        ({ body }) => collect(body, action, bodyBytesMax, (result) => onEnd(result, body)),
        (error: HttpError) => onEnd(resultOfFailure(error)),
      )
    send(request, (first, response) => {
      if (!response || !mayNeedHttp1(action, response)) return done(first)
      send({ ...request, offersHttp2: false }, (second) => done(second.status === 'passing' ? second : first))
    })
    return () => run.cancel()
  }
}

/**
 * A server with gRPC and HTTP on one port may give every HTTP/2 request to gRPC, which answers 415. Others serve only HTTP/2, so no single
 * offer suits all. A status that blames the request therefore gets a second attempt, if the method is safe to repeat.
 */
function mayNeedHttp1(
  { method, passingStatuses }: HttpAction,
  { httpVersionMajor, statusCode = 0 }: ResponseStream,
): boolean {
  const blamesRequest = statusCode === 505 || (statusCode >= 400 && statusCode < 500)
  const fails = statusOf(statusCode, passingStatuses) === 'critical'
  return httpVersionMajor === 2 && blamesRequest && fails && /^(?:GET|HEAD)$/i.test(method)
}

function requestOf(
  { method, headers, body, followsRedirects, passingStatuses }: HttpAction,
  url: URL,
): HttpRequest {
  // Node.js sends each character of a header as one byte, unless the body is a string.
  const inUtf8 = Object.entries(headers).map(
    ([name, values]) => [name, values.map((each) => Buffer.from(each).toString('latin1'))] as const,
  )
  return {
    url,
    method,
    headers: {
      'user-agent': 'Consul Health Check',
      accept: 'text/plain, text/*, */*',
      ...Object.fromEntries(inUtf8),
    },
    body: body ? Buffer.from(body) : undefined,
    redirects: ({ status }) => followsRedirects && !passingStatuses?.includes(status),
    keepsOwnHeaders: true,
    // HTTP/2 cannot upgrade a connection.
    offersHttp2: !Object.keys(headers).some((name) => name.toLowerCase() === 'upgrade'),
    repair: normalizeHead,
  }
}

/** Without `bodyContains`, the status line decides the result, and an interrupted body only shortens the output. */
function collect(
  response: ResponseStream,
  { method, url, passingStatuses, bodyContains }: HttpAction,
  bodyBytesMax: number,
  done: (result: ProbeResult) => void,
): void {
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
  finished(response, () => {
    const missing = search?.fault(response.complete)
    const isUnexpected = passingStatuses && status !== 'passing'
    const fault = isUnexpected ? `expected status ${passingStatuses.join(', ')}` : missing
    const statusLine = `${response.statusCode} ${response.statusMessage}${fault ? ` (${fault})` : ''}`
    const body = cutBytes(Buffer.concat(chunks), bodyBytesMax)
    const output = `HTTP ${method} ${withoutPassword(url)}: ${statusLine} Output: ${body}`
    done({ status: missing ? 'critical' : status, output })
  })
}

function resultOfFailure({ cause, code, url, method, proxy }: HttpError): ProbeResult {
  const verb = method.charAt(0) + method.slice(1).toLowerCase()
  const reason = code === 'ABORT_ERR' ? 'i/o timeout' : dialErrorText(cause, proxy?.address ?? url.hostname)
  const output = proxy && reason.startsWith('dial ') ? `proxyconnect tcp: ${reason}` : reason
  return failedWith(cause, `${verb} "${withoutPassword(url.href)}": ${output}`)
}

/** Anyone who may read the service sees the output of its checks. */
function withoutPassword(url: string): string {
  return url.replace(/^([^:]*:[/\\]*(?:[^:/\\?#][^:/?#]*)?:)[^/?#]*@/, '$1***@')
}

function statusOf(code: number, passing: readonly number[] | undefined): CheckStatus {
  if (passing ? passing.includes(code) : code >= 200 && code < 300) return 'passing'
  return code === 429 ? 'warning' : 'critical'
}
