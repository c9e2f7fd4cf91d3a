/** Parses service names in query parameters: `web`, `default/web`, `default/default/web` or `peer:other/web`. */
import type { QueryString } from '../../../api/query-string.ts'
import { failure, type RegistryError } from '../../../base/failure.ts'
import type { Connection } from './decision.ts'

export function refusal(reason: string): RegistryError {
  return failure('api.failed', { reason })
}

export function parameter(query: QueryString, name: string): string {
  const [value, second] = query.all(name)
  if (second !== undefined) throw refusal(`query parameter '${name}' is given twice; give it once`)
  if (!value) throw refusal(`required query parameter '${name}' not set`)
  return value
}

const slashRemedy = "Put default/default/ before a name with '/'"

/** `what` is the name of the parameter. */
export function parseName(what: string, given: string): { readonly name: string; readonly peer: string } {
  const invalid = (why: string): Error => refusal(`${what} ${JSON.stringify(given)} is invalid: ${why}`)
  if (given.startsWith('default/default/')) return { name: given.slice('default/default/'.length), peer: '' }
  const scopes = given.split('/')
  if (scopes.length > 3)
    throw invalid("input can contain at most two '/'; put default/default/ before a name with '/'")
  const name = scopes.pop() as string
  if (scopes.length === 0 && name.startsWith('peer:'))
    throw invalid('need to specify the service name as well')
  const peer = scopes[0]?.startsWith('peer:') ? (scopes.shift() as string).slice('peer:'.length) : ''
  if (scopes.some((scope) => scope !== '' && scope !== 'default')) {
    throw invalid(`Namespaces is a Consul Enterprise feature; there is only "default". ${slashRemedy}`)
  }
  return { name, peer }
}

export function localName(what: string, given: string): string {
  const { name, peer } = parseName(what, given)
  if (peer === '') return name
  throw refusal(`${what} ${JSON.stringify(given)} is invalid: cannot specify a peer here`)
}

export function connectionIn(query: QueryString): Connection {
  const [source, destination] = [parameter(query, 'source'), parameter(query, 'destination')]
  return { source: localName('source', source), destination: localName('destination', destination) }
}
