/** Validation of HTTP request matchers and modifiers. Envoy would reject an invalid rule, and keep the old rules in force. */
import type { HttpPermission } from '../kinds/service-intentions.ts'
import type { QueryParam, RouteHeader } from '../kinds/service-router.ts'
import type { HeaderModifiers } from '../kinds/shared.ts'
import { atMostBytes, distinct, inEach, oneOf, quoted, required, type Problems } from './rules.ts'

export const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'CONNECT', 'OPTIONS', 'TRACE']
export const headerName = /^[\w!#$%&'*+.^`|~-]+$/
/** Envoy's limits on the size of a header name or value, and on the number of headers that one route adds. */
const headerBytesMax = 16_384
const addedHeadersMax = 1_000

type Match = Omit<HttpPermission, 'header'> & { readonly header: readonly RouteHeader[] }

export function* matchProblems(match: Match): Problems {
  const { pathExact, pathPrefix, pathRegex } = match
  if ([pathExact, pathPrefix, pathRegex].filter(Boolean).length > 1)
    yield `${pathExact ? 'PathExact' : 'PathPrefix'} is not the only path; give at most one of PathExact, PathPrefix and PathRegex`
  for (const [field, value] of Object.entries({ PathExact: pathExact, PathPrefix: pathPrefix })) {
    if (value !== '' && !value.startsWith('/')) yield `${field} ${quoted(value)} must begin with "/"`
  }
  yield* inEach('Header', match.header, headerProblems)
  for (const method of match.methods) yield* oneOf('Methods', method || ' ', methods)
  yield* distinct('Methods', match.methods)
}

function* headerProblems(header: RouteHeader & { readonly contains?: string }): Problems {
  const { name, present, exact, prefix, suffix, contains, regex } = header
  yield* required('Name', name)
  if (!headerName.test(name.replace(/^:/, ''))) yield `Name ${quoted(name)} is not a valid header name`
  const conditions = { Present: present, Exact: exact, Prefix: prefix, Suffix: suffix, Regex: regex }
  yield* exactlyOne(name, { ...conditions, ...(contains !== undefined && { Contains: contains }) })
}

export function* queryProblems({ name, present, exact, regex }: QueryParam): Problems {
  yield* required('Name', name)
  yield* atMostBytes('Name', name, 1_024)
  yield* exactlyOne(name, { Present: present, Exact: exact, Regex: regex })
}

function* exactlyOne(name: string, conditions: Readonly<Record<string, string | boolean>>): Problems {
  const given = Object.values(conditions).filter(Boolean).length
  if (given !== 1)
    yield `Name ${quoted(name)} has ${given} conditions; give exactly one of ${Object.keys(conditions).join(', ')}`
}

/** These characters terminate a header value or path. */
export const hasLineBreak = (text: string): boolean => /[\r\n]/.test(text) || text.includes('\0')

interface Modifying {
  readonly requestHeaders?: HeaderModifiers
  readonly responseHeaders?: HeaderModifiers
}

export function* modifierProblems({ requestHeaders, responseHeaders }: Modifying): Problems {
  if (requestHeaders) yield* headerChangeProblems('RequestHeaders', requestHeaders)
  if (responseHeaders) yield* headerChangeProblems('ResponseHeaders', responseHeaders)
}

export function* headerChangeProblems(field: string, { add, set, remove }: HeaderModifiers): Problems {
  const added = [...Object.entries(add), ...Object.entries(set)]
  if (added.length > addedHeadersMax)
    yield `${field} adds ${added.length} headers; the limit is ${addedHeadersMax}`
  for (const [name, value] of [...added, ...remove.map((each) => [each, ''] as const)]) {
    if (/^(?::|host$)/i.test(name))
      yield `${field} cannot change ${quoted(name)}: Envoy protects Host and pseudo-headers; remove it`
    else if (!headerName.test(name)) yield `${field} has ${quoted(name)}, which is not a valid header name`
    if (hasLineBreak(value)) yield `${field} has a line break in the value ${quoted(value)}; remove it`
    yield* atMostBytes(`${field} name ${quoted(name)}`, name, headerBytesMax)
    const subject = `${field} value of ${quoted(name)}, in which % counts twice,`
    yield* atMostBytes(subject, value.replaceAll('%', '%%'), headerBytesMax)
  }
}
