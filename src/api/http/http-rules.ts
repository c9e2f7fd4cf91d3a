/** Operator-defined rules for HTTP clients, checked before a request is processed. */
import { BlockList, isIPv4 } from 'node:net'
import type { ApiReply } from '../../ports/request.ts'
import { isWriteMethod, type RouteFacts } from '../../ports/route.ts'
import { failure } from '../../base/failure.ts'
import { decodePath } from '../name-in-path.ts'
import { errorReply } from '../replies.ts'

export interface HttpRules {
  /** Sent with every response. */
  readonly headers: ApiReply['headers']
  /** Requests for paths that begin with one of these are rejected, and so are routes that expose such a path. */
  readonly blockedPaths: readonly string[]
  /** Networks such as `10.0.0.0/8` that may send writes; empty: any. */
  readonly writersFrom: readonly string[]
  readonly headerBytesMax: number
  readonly refuseUnprintable: boolean
  /** Path of the web UI, e.g. `/ui/`. */
  readonly uiPath: string
  /** What tokens may do where none of their rules applies. */
  readonly defaultPolicy?: 'allow' | 'deny'
}

export const defaultRules: HttpRules = {
  headers: {},
  blockedPaths: [],
  writersFrom: [],
  headerBytesMax: 1_048_576,
  refuseUnprintable: true,
  uiPath: '/ui/',
}

export const headersTooLarge = (bytesMax: number): string =>
  `the request URL and headers are limited to ${bytesMax} bytes (http_config.max_header_bytes)`

interface Caller {
  readonly method: string
  readonly path: string
  /** Undefined for the web UI. */
  readonly route: RouteFacts | undefined
  /** Undefined for local clients of a Unix domain socket; empty if the address is no longer known. */
  readonly from: string | undefined
}

/** Returns an error response for a forbidden request, otherwise undefined. */
export type Guard = (caller: Caller) => ApiReply | undefined

/** Undefined if nothing is forbidden. */
export function guard({ blockedPaths, writersFrom }: HttpRules): Guard | undefined {
  if (blockedPaths.length === 0 && writersFrom.length === 0) return undefined
  const writers = listOf(writersFrom)
  // Access to a Unix domain socket is controlled by its file permissions.
  const mayWrite = (from: string | undefined): boolean =>
    writersFrom.length === 0 || from === undefined || writers.check(from, familyOf(from))
  const isBlocked = (path: string): boolean => blockedPaths.some((prefix) => path.startsWith(prefix))
  return ({ method, path: encoded, route, from }) => {
    const path = decodePath(encoded, method)
    const name = (): string => path.slice(route?.pattern.length)
    if (isBlocked(path) || route?.exposes?.some((exposed) => isBlocked(exposed.replace('*', name)))) {
      return blocked('Endpoint is blocked by agent configuration')
    }
    if (!isWriteMethod(method) || mayWrite(from)) return undefined
    return blocked('Access is restricted')
  }
}

/**
 * Where `0.0.0.0` also answers on `::1`, a program that calls `localhost` may arrive from either loopback
 * address. It does not choose, so the right to write from `127.0.0.1` covers both.
 */
export const withIpv6Loopback = (writersFrom: readonly string[]): readonly string[] =>
  listOf(writersFrom).check('127.0.0.1') ? [...writersFrom, '::1/128'] : writersFrom

function listOf(networks: readonly string[]): BlockList {
  const list = new BlockList()
  for (const network of networks) {
    const [ip = '', bits] = network.split('/')
    list.addSubnet(ip, Number(bits), familyOf(ip))
  }
  return list
}

const blocked = (reason: string): ApiReply => errorReply(failure('api.blocked', { reason }))

const familyOf = (ip: string): 'ipv4' | 'ipv6' => (isIPv4(ip) ? 'ipv4' : 'ipv6')
