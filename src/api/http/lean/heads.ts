/** Reads and writes ordinary heads exactly as Node.js does. Each function returns undefined for any other head. */
import { STATUS_CODES, type IncomingHttpHeaders } from 'node:http'
import type { RequestHead } from '../../../base/node-internals/parser-events.ts'
import { processLocal } from '../../../base/system/process-local.ts'
import type { Head } from '../exchange.ts'

/** Below every threshold at which a body counts against the memory limit or pauses its socket. */
export const leanBodyBytesMax = 16_384

export function ordinaryHeaders({ method, target, fields }: RequestHead): IncomingHttpHeaders | undefined {
  if (!target.startsWith('/')) return undefined
  const headers: IncomingHttpHeaders = {}
  for (let at = 0; at < fields.length; at += 2) {
    const name = (fields[at] as string).toLowerCase()
    const isSpecial = name === 'expect' || name === 'transfer-encoding' || name === 'set-cookie'
    // Node.js has a rule for each repeated header. This also catches the names in `Object.prototype`.
    if (isSpecial || headers[name] !== undefined) return undefined
    headers[name] = fields[at + 1]
  }
  // The standard path starts a read before its body, which can change its order among pipelined requests.
  const isSmall = Number(headers['content-length'] ?? 0) <= (method === 'GET' ? 0 : leanBodyBytesMax)
  return isSmall && headers.host !== undefined ? headers : undefined
}

/** Node.js acts on the excluded names, and `http_config.response_headers` may have any. */
const ordinaryName = /^(?!(?:connection|date|expect|keep-alive|trailer|transfer-encoding)$)[\w-]+$/i
const unusualValue = /[^ -~]/

export function responseHead(status: number, head: Head, idleMs: number): string | undefined {
  const hasBody = status === 200 || status >= 400
  const phrase = STATUS_CODES[status]
  if (!hasBody || !phrase) return undefined
  let text = `HTTP/1.1 ${status} ${phrase}\r\n`
  for (let at = 0; at < head.length; at += 2) {
    const name = head[at] as string
    const value = head[at + 1] as string
    if (!ordinaryName.test(name) || unusualValue.test(value)) return undefined
    text += `${name}: ${value}\r\n`
  }
  return `${text}Date: ${currentDate()}\r\nConnection: keep-alive\r\nKeep-Alive: timeout=${idleMs / 1_000}\r\n\r\n`
}

const date = processLocal(() => ({ second: 0, text: '' }))

function currentDate(): string {
  const second = Math.floor(Date.now() / 1_000)
  if (second !== date.second) Object.assign(date, { second, text: new Date(second * 1_000).toUTCString() })
  return date.text
}
