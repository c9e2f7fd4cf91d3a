/** The description as an OpenAPI 3.1 document. */
import { version } from '../../src/base/version.ts'
import {
  endpoints,
  errorReply,
  isInternal,
  sharedErrors,
  sharedHeaders,
  sharedParameters,
  topics,
  type Endpoint,
} from './endpoints.ts'
import { forGenerators, presence } from './for-generators.ts'
import { json, type Reply } from './operation.ts'
import { components, namesIn, text, type Schema } from './schema.ts'

const reference = (kind: string, name: string): object => ({ $ref: `#/components/${kind}/${name}` })

function mapValues<T>(
  values: Readonly<Record<string, T>>,
  convert: (value: T, key: string) => object,
): object {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, convert(value, key)]))
}

const header = (description: string): object => ({ description, schema: text() })
const errorHeaders = { 'X-Proconsul-Error': reference('headers', 'X-Proconsul-Error') }

/** Java takes parameters by position, so `ns` would break most calls of a regenerated client. The server's URL replaces it. */
const { ns: _, ...listedParameters } = sharedParameters

function parameter(
  name: string,
  { description, ...schema }: Schema,
  place = 'query',
  required = false,
): object {
  const common = { name, in: place, ...(required && { required }) }
  if (schema.format !== 'presence') return { ...common, description, schema: forGenerators(schema) }
  return {
    ...common,
    description: `${description} Omit it to turn it off.`,
    schema: reference('schemas', 'Presence'),
  }
}

function response({ description, content }: Reply, headers: object): object {
  return {
    description,
    ...(Object.keys(headers).length > 0 && { headers }),
    ...(Object.keys(content).length > 0 && {
      content: mapValues(content, (schema) => ({ schema: forGenerators(schema) })),
    }),
  }
}

function requestBody(schema: Schema, { isBodyOptional, examples }: Endpoint): object {
  const type = schema.format === 'binary' ? 'application/octet-stream' : json
  return {
    required: !isBodyOptional,
    content: { [type]: { schema: forGenerators(schema, { isSent: true }), example: examples?.[0]?.body } },
  }
}

function operationOf(endpoint: Endpoint): object {
  const { id, topic, summary, details, permission, route, shared, body, ownParameters, responses } = endpoint
  const headers = {
    ...Object.fromEntries(shared.headers.map((name) => [name, reference('headers', name)])),
    ...mapValues(endpoint.headers ?? {}, header),
  }
  return {
    operationId: id,
    tags: [topic.name],
    summary,
    description: [details, `Permission: ${permission}.`].filter(Boolean).join('\n\n'),
    'x-permission': permission,
    'x-blocking': shared.parameters.includes('index'),
    'x-consistency-modes': shared.parameters.includes('stale'),
    ...(route.exposes && { 'x-proconsul-only': true }),
    ...(isInternal(endpoint.path) && { 'x-internal': true }),
    parameters: [
      ...ownParameters.map(({ path, schema, place, isRequired }) =>
        parameter(path, schema, place, isRequired),
      ),
      ...shared.parameters
        .filter((name) => name in listedParameters)
        .map((name) => reference('parameters', name)),
    ],
    ...(body && { requestBody: requestBody(body, endpoint) }),
    responses: {
      ...Object.fromEntries(shared.errors.map((status) => [status, reference('responses', status)])),
      ...mapValues(responses, (reply, status) => response(reply, status === '200' ? headers : errorHeaders)),
    },
  }
}

const sentSchemas = new Set(endpoints.flatMap(({ body = {} }) => namesIn(body)))

export const openApi = {
  openapi: '3.1.0',
  info: {
    title: 'Proconsul',
    version,
    description:
      'The HTTP API of every agent. Later releases may add fields, so ignore unknown ones. To use a namespace, add `/ns/NAME` to the URL of the server. Links are relative to `docs/api/` in the repository.',
    license: { name: 'Apache 2.0', identifier: 'Apache-2.0' },
  },
  servers: [{ url: 'http://127.0.0.1:8500', description: 'The agent on this host.' }],
  security: [{}, { bearer: [] }, { token: [] }],
  tags: topics.map(({ name, introduction }) => ({ name, description: introduction })),
  paths: mapValues(Object.fromEntries(Map.groupBy(endpoints, ({ path }) => path)), (ofPath) =>
    Object.fromEntries(ofPath.map((each) => [each.method.toLowerCase(), operationOf(each)])),
  ),
  components: {
    securitySchemes: {
      bearer: { type: 'http', scheme: 'bearer', description: 'The secret of a token.' },
      token: { type: 'apiKey', in: 'header', name: 'X-Consul-Token', description: 'The secret of a token.' },
    },
    parameters: mapValues(listedParameters, (schema, name) => parameter(name, schema)),
    headers: mapValues(
      { ...sharedHeaders, 'X-Proconsul-Error': 'The [code](../errors.md) of the error, if it has one.' },
      header,
    ),
    responses: mapValues(sharedErrors, (meaning) => response(errorReply(meaning), errorHeaders)),
    schemas: {
      ...mapValues(Object.fromEntries(components), (schema, name) =>
        forGenerators(schema, { isSent: sentSchemas.has(name) }),
      ),
      Presence: presence,
    },
  },
}
