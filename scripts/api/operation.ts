/** What the route table does not know about an endpoint. */
import { flag, integer, model, optional, text, type Members, type Schema } from './schema.ts'

/** By media type. */
export type Content = Readonly<Record<string, Schema>>

export interface Reply {
  readonly description: string
  readonly content: Content
}

export interface Operation {
  /** The name of the method in generated clients. */
  readonly id: string
  /** Such as `GET /v1/kv/{key}`. */
  readonly request: string
  readonly summary: string
  /** Markdown. Links are relative to `docs/api/`. */
  readonly details?: string
  /** For a route whose handler checks the permissions. */
  readonly needs?: string
  /** `blocking` takes `index`, `wait` and a consistency mode; `modes` and `index` only one of these. */
  readonly read?: 'blocking' | 'modes' | 'index'
  /** Those in the path, and those of the query. */
  readonly parameters?: Members
  /** JSON, unless it is `binary`. */
  readonly body?: Schema
  readonly isBodyOptional?: true
  /** The JSON for status 200. Without it and without a reply for that status, the response is empty. */
  readonly returns?: Schema
  /** It never succeeds. */
  readonly isRefused?: true
  /** Headers of a successful response. */
  readonly headers?: Readonly<Record<string, string>>
  /** By status, beyond the errors that any request can get. A text is short for an error with that meaning. */
  readonly replies?: Readonly<Record<number, Reply | string>>
  /** A test sends them in order to a new agent with the node name `web-1`. */
  readonly examples?: readonly { readonly target?: string; readonly body?: object | string }[]
}

/** A page of the reference, and a tag in OpenAPI. */
export interface Topic {
  readonly name: string
  readonly title: string
  readonly introduction: string
  readonly operations: readonly Operation[]
}

export const operation = (
  id: string,
  request: string,
  summary: string,
  facts: Omit<Operation, 'id' | 'request' | 'summary'> = {},
): Operation => ({ id, request, summary, ...facts })

export const json = 'application/json'
export const plain = 'text/plain'

/** A parameter that counts whatever its value is, even `false`. */
export const present = (description: string): Schema => ({ ...flag(description), format: 'presence' })

export const filter = {
  'filter?': 'Returns only the items that match this [expression](../http-api.md#filters).',
}
export const inNamespace = {
  'Namespace?': text(
    'Its namespace, which responses omit in `default`. In a request, it chooses one as `ns` does.',
  ),
}
export const done = flag('Always `true`.')
export const created = model('Created', 'Identifies a new object.', { ID: 'Its UUID.' })
export const warnings = { 'X-Proconsul-Warnings': 'What was accepted, but may not work as intended.' }

/** Some responses repeat their headers in the body. */
export const readFacts = optional({
  Index: integer('The index of the result, or 0.'),
  LastContact: integer("The age of the server's state, in nanoseconds."),
  KnownLeader: flag('Whether the server knows a leader.'),
  ConsistencyLevel: 'The mode of the read.',
  NotModified: flag('Always `false`.'),
  Backend: integer('Always 0.'),
  ResultsFilteredByACLs: flag('Use the header `X-Consul-Results-Filtered-By-ACLs` instead.'),
})
