/** Decides whether one service may call another. Every proxy must reach the same decision. Pure. */
import { compilePattern, wholeMatcher } from '../../../formats/pattern.ts'
import { foldCase } from '../../../state/topics.ts'
import type {
  HttpPermission,
  IntentionPermission,
  PermissionHeader,
} from '../entries/kinds/service-intentions.ts'
import { asBytes } from '../entries/validation/envoy-pattern.ts'
import { wildcard, type DefaultPolicy, type Intention } from './intention.ts'
import { ambiguousPath, hiddenParent, spellingsOf } from './paths.ts'

export interface Connection {
  readonly source: string
  readonly destination: string
}

export interface HttpRequest extends Connection {
  readonly method: string
  /** Normalised, without the query. */
  readonly path: string
  /** Keyed by lower-case header name. */
  readonly headers: Readonly<Record<string, string>>
}

export interface Decision {
  readonly isAllowed: boolean
  /** The deciding intention. Undefined if none matches. */
  readonly intention: Intention | undefined
  /** The first of its permissions that matches the request. */
  readonly permission?: IntentionPermission | undefined
}

/**
 * Only the matching intention with the highest precedence counts. The list may be in any order. A source is an
 * identity and must match exactly. A destination is an entry name, which is case-insensitive.
 */
export function decidingIntention(
  { source, destination }: Connection,
  intentions: readonly Intention[],
): Intention | undefined {
  let best: Intention | undefined
  for (const each of intentions) {
    const isMatch =
      each.sourcePeer === '' &&
      (each.sourceName === source || each.sourceName === wildcard) &&
      (foldCase(each.destinationName) === foldCase(destination) || each.destinationName === wildcard)
    if (isMatch && (!best || each.precedence > best.precedence)) best = each
  }
  return best
}

/** For proxies that do not see individual requests. To them, an intention with permissions means deny. */
export function decideConnection(
  connection: Connection,
  intentions: readonly Intention[],
  defaultPolicy: DefaultPolicy,
): Decision {
  const intention = decidingIntention(connection, intentions)
  if (!intention) return { isAllowed: defaultPolicy === 'allow', intention }
  return { isAllowed: intention.action === 'allow' && intention.permissions.length === 0, intention }
}

/** If no permission matches, the default policy applies, not the next intention. */
export function decideRequest(
  request: HttpRequest,
  intentions: readonly Intention[],
  defaultPolicy: DefaultPolicy,
): Decision {
  const decision = decideConnection(request, intentions, defaultPolicy)
  const { intention } = decision
  if (!intention?.permissions.length) return decision
  const hasPath = ({ http }: IntentionPermission): boolean =>
    Boolean(http?.pathExact || http?.pathPrefix || http?.pathRegex)
  if (intention.permissions.some(hasPath) && hasHiddenParent(request.path))
    return { isAllowed: false, intention }
  const permission = intention.permissions.find((each) => applies(each, request))
  return { isAllowed: (permission?.action ?? defaultPolicy) === 'allow', intention, permission }
}

const hasHiddenParent = (path: string): boolean => compilePattern(`^(?:${hiddenParent})$`).foundIn(path)

/** An allow matches its path literally. A deny also matches paths that an application might treat as equivalent. */
function applies({ action, http }: IntentionPermission, request: HttpRequest): boolean {
  if (!http || matchesRequest(http, request)) return true
  const anyPath = { ...http, pathExact: '', pathPrefix: '', pathRegex: '' }
  return action !== 'allow' && matchesRequest(anyPath, request) && isOtherSpelling(http, request.path)
}

const spellingMatchers = new WeakMap<HttpPermission, (path: string) => boolean>()

function isOtherSpelling(http: HttpPermission, path: string): boolean {
  const matches = spellingMatchers.getOrInsertComputed(http, () => wholeMatcher(otherSpellings(http)))
  return matches(path)
}

function otherSpellings({ pathExact, pathPrefix }: HttpPermission): string {
  if (pathExact !== '') return spellingsOf(pathExact, 'exact')
  return pathPrefix === '' ? ambiguousPath : spellingsOf(pathPrefix, 'prefix')
}

export function matchesRequest(
  match: HttpPermission,
  { method, path: requested, headers }: HttpRequest,
): boolean {
  const valueOf = (name: string): string | undefined =>
    Object.hasOwn(headers, name) ? headers[name] : undefined
  return (
    (match.pathExact === '' || requested === match.pathExact) &&
    requested.startsWith(match.pathPrefix) &&
    (match.pathRegex === '' || matchesWhole(match.pathRegex, requested)) &&
    (match.methods.length === 0 || match.methods.includes(method)) &&
    match.header.every((header) => matchesHeader(header, valueOf(header.name.toLowerCase())))
  )
}

/** As in Envoy, an absent header matches only an inverted `Present`, and no other inverted condition. */
function matchesHeader(match: PermissionHeader, value: string | undefined): boolean {
  if (match.present) return (value !== undefined) !== match.invert
  if (value === undefined) return false
  if (match.regex !== '') return matchesWhole(match.regex, value) !== match.invert
  const fold = (text: string): string =>
    match.ignoreCase ? text.replace(/[A-Z]/g, (letter) => letter.toLowerCase()) : text
  const given = fold(value)
  const isMatch =
    (match.exact === '' || given === fold(match.exact)) &&
    given.startsWith(fold(match.prefix)) &&
    given.endsWith(fold(match.suffix)) &&
    given.includes(fold(match.contains))
  return isMatch !== match.invert
}

/** Envoy matches bytes. */
export function matchesWhole(regex: string, text: string): boolean {
  return compilePattern(`^(?:${asBytes(regex)})$`).foundIn(asBytes(text))
}
