/** Checks requests and responses against the API description. Unlike for clients, a field that it lacks is an error. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { isObject } from '../../src/records/types.ts'
import { routes } from '../support/routes.ts'

interface Message {
  readonly $ref?: string
  readonly content?: Readonly<Record<string, { readonly schema: object }>>
}

interface Operation {
  readonly operationId: string
  readonly 'x-blocking': boolean
  readonly requestBody?: Message
  readonly responses: Readonly<Record<string, Message>>
}

interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: {
    readonly schemas: Readonly<Record<string, object>>
    readonly responses: Operation['responses']
  }
}

interface Response {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: Buffer
}

export const descriptionFile = join(import.meta.dirname, '../../docs/api/openapi.json')
const json = 'application/json'

/** Closes each object, and makes each reference the bare name of its target. */
function strict(key: string, value: unknown): unknown {
  if (key === '$ref') return String(value).split('/').at(-1)
  return isObject(value) && 'properties' in value ? { ...value, additionalProperties: false } : value
}

const { paths, components } = JSON.parse(readFileSync(descriptionFile, 'utf8'), strict) as Description

const ajv = new Ajv2020({
  schemas: components.schemas,
  // Compiling takes longer than validating.
  code: { optimize: false },
  meta: false,
  inlineRefs: false,
  validateSchema: false,
  formats: {
    int64: true,
    byte: /^[\w+/]*={0,2}$/,
    'date-time': /^\d{4}-\d\d-\d\dT/,
    'go-duration': /^-?([\d.]+(h|m|[mµun]?s))+$/,
  },
})

/** A route may have several operations, of which the one with the longest path is meant. */
const operationsByRoute = Map.groupBy(
  Object.entries(paths)
    .toSorted(([a], [b]) => b.length - a.length)
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => ({
        route: routes.find({ method: method.toUpperCase(), path }),
        pattern: new RegExp(`^${path.replace(/\{\w+\}/g, '.*')}$`),
        operation,
      })),
    ),
  ({ route }) => route,
)

export function operationFor(method: string, target: string): Operation | undefined {
  const [path = ''] = target.split('?')
  return operationsByRoute.get(routes.find({ method, path }))?.find(({ pattern }) => pattern.test(path))
    ?.operation
}

function schemaFault(schema: object, value: unknown): string | undefined {
  if (ajv.validate(schema, value)) return undefined
  const faults = ajv.errors?.map(({ instancePath, message, params }) =>
    `${instancePath} ${message} ${params['additionalProperty'] ?? ''}`.trim(),
  )
  return [...new Set(faults)].join('; ')
}

export function requestFault(method: string, target: string, body: unknown): string | undefined {
  const schema = operationFor(method, target)?.requestBody?.content?.[json]?.schema
  return schema ? schemaFault(schema, body) : 'no JSON body is described'
}

/** Redirects, wrong methods and control characters concern the path, not an operation. */
const isAboutPath = (target: string, status: number): boolean =>
  [301, 307, 405].includes(status) || (status === 400 && /^[^?]*%[01]/.test(target))

/** Undefined if the response is as described, or the request is for no described operation. */
export function responseFault(
  method: string,
  target: string,
  { status, headers, body }: Response,
): string | undefined {
  const operation = operationFor(method, target)
  if (!operation || isAboutPath(target, status)) return undefined
  const listed = operation.responses[status]
  if (!listed) return `status ${status} is not described`
  if (status === 200 && operation['x-blocking'] && !headers['x-consul-index'])
    return 'it has no index to block on'
  const { content } = components.responses[listed.$ref ?? ''] ?? listed
  if (!content) return body.length === 0 ? undefined : `status ${status} is described without a body`
  const [type = ''] = String(headers['content-type']).split(';')
  const schema = content[type]?.schema
  if (!schema) return `status ${status} is not described with the type ${type}`
  return type === json ? schemaFault(schema, JSON.parse(body.toString())) : undefined
}
