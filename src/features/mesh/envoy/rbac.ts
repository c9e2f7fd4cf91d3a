/** Translates intentions into Envoy RBAC rules, which have no order and no default. They must agree with `intentions/decision.ts`. */
import type { IntentionPermission } from '../entries/kinds/service-intentions.ts'
import { byPrecedence, wildcard, type Intention } from '../intentions/intention.ts'
import { uriSegment } from '../names.ts'
import type { Intentions } from '../watch/proxy-state.ts'
import type { EnvoyJson } from './resource.ts'
import { distinct, escapeRegex, regex } from './json.ts'
import { ambiguousPath, hiddenParent, spellingsOf } from '../intentions/paths.ts'
import { headerMatchers } from './routes.ts'

type Http = NonNullable<IntentionPermission['http']>

/** The matchers in which Envoy and gRPC libraries differ. */
export interface Matchers {
  /** Matches the URI of any service in the mesh. */
  anyService(trustDomain: string): EnvoyJson
  /** Undefined if the permission names no path. */
  path(http: Http, isAllowed: boolean): EnvoyJson | undefined
  /** Requests whose path might evade the permissions. They are denied if any permission names a path. */
  readonly evasive: EnvoyJson
}

interface Callers {
  /** The deciding intention for each caller that is named explicitly. */
  readonly named: readonly Intention[]
  /** The deciding intention for all other callers. */
  readonly others: Intention | undefined
}

function callersOf({ list }: Intentions): Callers {
  const ordered = list.filter((each) => each.sourcePeer === '').toSorted(byPrecedence)
  const others = ordered.find((each) => each.sourceName === wildcard)
  const before = others ? ordered.slice(0, ordered.indexOf(others)) : ordered
  return { named: distinct(before, (each) => each.sourceName), others }
}

const allowsAll = ({ action, permissions }: Intention): boolean =>
  action === 'allow' && permissions.length === 0

/** Who may open a connection: everyone or nobody, except for some services. */
export interface ConnectionRule {
  readonly isOpen: boolean
  readonly exceptions: readonly string[]
}

export function connectionRule(intentions: Intentions): ConnectionRule {
  const { named, others } = callersOf(intentions)
  const isOpen = others ? allowsAll(others) : intentions.defaultAllow
  return {
    isOpen,
    exceptions: named.filter((each) => allowsAll(each) !== isOpen).map((each) => each.sourceName),
  }
}

/** Matches every mesh service's URI up to the service name. The caller's datacenter is ignored. */
export function serviceUriStart(trustDomain: string): string {
  return `spiffe://${escapeRegex(trustDomain)}/ns/default/dc/[^/]+/svc/`
}

/** Only services pass, whatever else the CA has signed. A name in a URI contains no slash, so a suffix match is exact. */
function principals(service: EnvoyJson, { isOpen, exceptions }: ConnectionRule): EnvoyJson[] {
  const uri = (matcher: EnvoyJson): EnvoyJson => ({ authenticated: { principal_name: matcher } })
  const anyService = uri(service)
  if (exceptions.length === 0) return isOpen ? [anyService] : []
  const listed = { or_ids: { ids: exceptions.map((name) => uri({ suffix: `/svc/${uriSegment(name)}` })) } }
  return [{ and_ids: { ids: [isOpen ? { not_id: listed } : listed, anyService] } }]
}

const anything = { any: true }

/** Without `rules`, Envoy would allow everything. With `rules` but no policy, it allows nothing. */
function allowing(
  policies: readonly (readonly [string, readonly EnvoyJson[], EnvoyJson | undefined])[],
): EnvoyJson {
  const effective = policies.filter(([, who, what]) => who.length > 0 && what)
  return {
    action: 'ALLOW',
    policies: Object.fromEntries(
      effective.map(([name, who, what]) => [name, { principals: who, permissions: [what] }]),
    ),
  }
}

/** Adds a policy that matches nobody. */
export function withMark(rules: EnvoyJson, mark: string): EnvoyJson {
  const nobody = { principals: [{ not_id: anything }], permissions: [anything] }
  return { ...rules, policies: { ...(rules['policies'] as EnvoyJson), [`update-${mark}`]: nobody } }
}

const layer4 = 'consul-intentions-layer4'

export function connectionRules(intentions: Intentions, trustDomain: string): EnvoyJson {
  return allowing([
    [layer4, principals(envoyMatchers.anyService(trustDomain), connectionRule(intentions)), anything],
  ])
}

export function requestRules(
  intentions: Intentions,
  trustDomain: string,
  matchers: Matchers = envoyMatchers,
): EnvoyJson {
  const service = matchers.anyService(trustDomain)
  const { named, others } = callersOf(intentions)
  const who = ({ sourceName }: Intention): ConnectionRule =>
    sourceName === wildcard
      ? { isOpen: true, exceptions: named.map((each) => each.sourceName) }
      : { isOpen: false, exceptions: [sourceName] }
  const layer7 = [...named, ...(others ? [others] : [])].filter((each) => each.permissions.length > 0)
  return allowing([
    [layer4, principals(service, connectionRule(intentions)), anything],
    ...layer7.map(
      (each, index) =>
        [
          `consul-intentions-layer7-${index}`,
          principals(service, who(each)),
          allowedBy(stepsOf(each.permissions, intentions.defaultAllow, matchers)),
        ] as const,
    ),
  ])
}

/** The first matching step decides. */
interface Step {
  readonly isAllowed: boolean
  readonly match: EnvoyJson
}

export const urlPath = (matcher: EnvoyJson): EnvoyJson => ({ url_path: { path: matcher } })
const both = (rules: readonly EnvoyJson[]): EnvoyJson =>
  rules.length > 1 ? { and_rules: { rules } } : (rules[0] ?? anything)
const either = (rules: readonly EnvoyJson[]): EnvoyJson | undefined =>
  rules.length > 1 ? { or_rules: { rules } } : rules[0]

function stepsOf(
  permissions: readonly IntentionPermission[],
  defaultAllow: boolean,
  matchers: Matchers,
): Step[] {
  const hasPaths = permissions.some(
    ({ http }) => http && (http.pathExact || http.pathPrefix || http.pathRegex),
  )
  const steps = permissions.map(({ action, http }) => {
    const isAllowed = action === 'allow'
    const path = http && matchers.path(http, isAllowed)
    const headers = http ? headerMatchers(http).map((header) => ({ header })) : []
    return { isAllowed, match: both(path ? [path, ...headers] : headers) }
  })
  return [
    ...(hasPaths ? [{ isAllowed: false, match: matchers.evasive }] : []),
    ...steps,
    { isAllowed: defaultAllow, match: anything },
  ]
}

/** An allow matches its path literally. A deny also matches paths that an application might treat as equivalent. */
function pathMatch(http: Http, isAllowed: boolean): EnvoyJson | undefined {
  const { pathExact: exact, pathPrefix: prefix, pathRegex } = http
  if (exact !== '') return urlPath(isAllowed ? { exact } : regex(spellingsOf(exact, 'exact')))
  if (prefix !== '') return urlPath(isAllowed ? { prefix } : regex(spellingsOf(prefix, 'prefix')))
  if (pathRegex === '') return undefined
  return either([pathRegex, ...(isAllowed ? [] : [ambiguousPath])].map((pattern) => urlPath(regex(pattern))))
}

const envoyMatchers: Matchers = {
  anyService: (trustDomain) => regex(`${serviceUriStart(trustDomain)}[^/]+`),
  path: pathMatch,
  evasive: urlPath(regex(hiddenParent)),
}

/**
 * Matches the requests that the steps allow, or returns undefined for none. Splitting in halves keeps the rule small and
 * shallow: repeating all earlier denies in each allow is quadratic, and nesting them exceeds protobuf's depth limit.
 */
function allowedBy(steps: readonly Step[]): EnvoyJson | undefined {
  const allows = steps.filter((step) => step.isAllowed)
  if (allows.length === 0 || allows.length === steps.length) return either(allows.map((step) => step.match))
  const first = steps.slice(0, steps.length >> 1)
  const denied = either(first.filter((step) => !step.isAllowed).map((step) => step.match))
  const later = allowedBy(steps.slice(first.length))
  const parts = [allowedBy(first), later && denied ? both([{ not_rule: denied }, later]) : later]
  return either(parts.filter((part) => part !== undefined))
}
