/** Finds the places in which a caller has named a namespace, and removes them from the request. Pure. */
import { failure, RegistryError } from '../../base/failure.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { exactText } from '../../formats/exact-json.ts'
import type { ClassifiedRequest } from '../../ports/route.ts'
import { decodeBody, membersOf } from '../../records/decode.ts'

export interface NameInRequest {
  readonly name: string
  readonly place: string
  readonly isInBody?: true
  /** The port's default, which stands in for a record that names nothing. */
  readonly isImplied?: true
}

export const consulNamespaceHeader = 'x-consul-namespace'

/** The name of a parameter may be percent-encoded. */
const parameter = /(?:^|&)(?:n|%6[eE])(?:s|%73)(?:=|&|$)/
const filledField = /"namespace"\s*:\s*"[^"]/i

/** Cheap, and false for nearly all requests in a cluster without namespaces. */
export function mayNameNamespace(request: ClassifiedRequest): boolean {
  const { namedNamespace, query, headers } = request
  return (
    namedNamespace !== undefined ||
    consulNamespaceHeader in headers ||
    parameter.test(query) ||
    mayNameInBody(request)
  )
}

const mayNameInBody = ({ route, body }: ClassifiedRequest): boolean =>
  route.namespaceIn !== undefined && filledField.test(body.toString('latin1'))

export function namesOutsideBody({ namedNamespace, query, headers }: ClassifiedRequest): NameInRequest[] {
  const names: NameInRequest[] = []
  if (namedNamespace) names.push({ name: namedNamespace, place: 'the path' })
  if (parameter.test(query))
    for (const name of new URLSearchParams(query).getAll('ns')) if (name) names.push({ name, place: '?ns' })
  if (headers[consulNamespaceHeader])
    names.push({ name: headers[consulNamespaceHeader], place: 'X-Consul-Namespace' })
  return names
}

/** Leaves the body as it is. */
export function withoutNames(request: ClassifiedRequest, namespace = defaultNamespace): ClassifiedRequest {
  let { headers, query } = request
  if (consulNamespaceHeader in headers) {
    const { [consulNamespaceHeader]: _, ...others } = headers
    headers = others
  }
  if (parameter.test(query))
    query = query
      .split('&')
      .filter((part) => !parameter.test(part))
      .join('&')
  return { ...request, namespace, namedNamespace: undefined, headers, query }
}

/**
 * The one namespace that the request names, if any, and its body without that name. Throws
 * `namespace.conflict` if there are several: a record that was copied from beta must not return there unnoticed.
 */
export function namespaceNamedIn(
  request: ClassifiedRequest,
  portDefault: string,
): {
  readonly name: string | undefined
  /** Some record names nothing, so `name` is the port's default. */
  readonly isImplied: boolean
  readonly body: Buffer
} {
  const names = namesOutsideBody(request)
  const body = mayNameInBody(request) ? takeFromBody(request, portDefault, names) : request.body
  const [first] = names
  const other = names.find(({ name }) => name !== first?.name)
  if (!first || !other) return { name: first?.name, isImplied: names.some((each) => each.isImplied), body }
  const both = [first, other].map(({ name, place }) => `${JSON.stringify(name.slice(0, 80))} in ${place}`)
  const reason = `This request names two namespaces, ${both.join(' and ')}; name only one, because nothing spans namespaces`
  throw failure('namespace.conflict', { reason })
}

function takeFromBody(
  { route, body }: ClassifiedRequest,
  portDefault: string,
  names: NameInRequest[],
): Buffer {
  const json = parsed(body)
  const before = names.length
  // A list is a transaction. Its operation that names nothing means the agent's default, as it would in Consul. It must
  // not follow another operation into prod.
  for (const record of [json].flat()) {
    const own = takeFields(record, route.namespaceIn)
    if (before + own.length === 0)
      names.push({ name: portDefault, place: "the agent's default", isImplied: true })
    // Consul's free edition stores a reference to `default`, and returns it.
    const references = takeFields(record, route.namespaceReferences, defaultNamespace)
    for (const named of [...own, ...references]) names.push(named)
  }
  return names.some(({ isInBody }) => isInBody) ? Buffer.from(exactText(json)) : body
}

function takeFields(record: unknown, paths: readonly string[] = [], kept?: string): readonly NameInRequest[] {
  const names: NameInRequest[] = []
  for (const path of paths) {
    for (const holder of objectsAt(record, path === '' ? [] : path.split('.'))) {
      for (const [key, name] of membersNamed(holder, 'Namespace')) {
        if (typeof name !== 'string' || name === '') continue
        names.push({ name, place: `the field ${path === '' ? key : `${path}.${key}`}`, isInBody: true })
        if (name !== kept) Reflect.deleteProperty(holder, key)
      }
    }
  }
  return names
}

/** Undefined for a malformed body, which its handler then refuses. */
function parsed(body: Buffer): unknown {
  try {
    return decodeBody(body, (value) => value)
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** A list stands for each of its items. */
function objectsAt(value: unknown, [name, ...rest]: readonly string[]): readonly object[] {
  const objects = [value].flat().map(membersOf)
  if (name === undefined) return objects
  return objects.flatMap((each) => membersNamed(each, name)).flatMap(([, inner]) => objectsAt(inner, rest))
}

/** As in Go, names ignore case. Some bodies also have them in snake case. */
function membersNamed(holder: object, name: string): readonly (readonly [string, unknown])[] {
  return Object.entries(holder).filter(
    ([key]) => key.replaceAll('_', '').toLowerCase() === name.toLowerCase(),
  )
}
