/** The API description is complete and well-formed. The suite `compat` compares it with real responses. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Validator } from '@seriousme/openapi-schema-validator'
import { expect, test } from 'vitest'
import { endpoints, isInternal, routes, schemasOf, sharedParameters } from '../scripts/api/endpoints.ts'
import { openApi } from '../scripts/api/openapi.ts'
import { components, fieldsOf, namesIn } from '../scripts/api/schema.ts'
import { responseFault } from './compat/described.ts'

const root = join(import.meta.dirname, '..')
const remedy = 'describe them in scripts/api/, then: npm run generate'

function matchesIn(files: string, pattern: RegExp): string[] {
  const texts = globSync(files, { cwd: root }).map((file) => readFileSync(join(root, file), 'utf8'))
  return [...new Set(texts.flatMap((text) => text.match(pattern) ?? []))]
}

test('it is valid OpenAPI 3.1', async () => {
  expect(await new Validator().validate(JSON.parse(JSON.stringify(openApi)))).toEqual({ valid: true })
})

test('generated calls get no parameter for the namespace, which would shift their arguments', () => {
  expect(JSON.stringify(openApi)).not.toMatch(/parameters\/ns"|"name":"ns"/)
})

test('no model has the name that a generated Go client gives to the constructor of another', () => {
  const names = Object.keys(openApi.components.schemas)
  expect(names.filter((name) => names.includes(`New${name}`))).toEqual([])
})

test('it has every public route, and every route that the web UI calls', () => {
  const called = matchesIn('ui/**/*.{ts,tsx}', /\/v1\/internal\/[a-z/-]+/g).map((path) =>
    routes.find({ method: 'GET', path }),
  )
  expect(called.length).toBeGreaterThan(5)
  const wanted = routes.all.filter((route) => !isInternal(route.pattern) || called.includes(route))
  const missing = wanted.filter((route) => !endpoints.some((each) => each.route === route))
  expect(
    missing.map(({ method, pattern }) => `${method} ${pattern}`),
    remedy,
  ).toEqual([])
})

/** Only agents send these. `partition`, `peer` and sameness groups are always refused, and `seperator` is an old misspelling. */
const privateParameters =
  'caller clients complete datacenter default-policy mesh-gateway partition peer results sameness-group seperator sg topic upstream'

test('it knows every query parameter that a handler reads', () => {
  const read = matchesIn('src/{api,features}/**/*.ts', /(?<=\bquery\.(?:first|has|all)\(')[^']+/g)
  expect(read.length).toBeGreaterThan(50)
  const own = endpoints.flatMap(({ ownParameters }) => ownParameters.map(({ path }) => path))
  const known = [...own, ...Object.keys(sharedParameters), ...privateParameters.split(' ')]
  expect(
    read.filter((name) => !known.includes(name)),
    remedy,
  ).toEqual([])
})

test('operations have distinct names, and describe the variables in their paths', () => {
  for (const key of ['id', 'request'] as const)
    expect(new Set(endpoints.map((each) => each[key])).size).toBe(endpoints.length)
  for (const { path, ownParameters } of endpoints) {
    const described = ownParameters.filter(({ place, isRequired }) => place === 'path' && isRequired)
    expect(
      described.map((each) => `{${each.path}}`),
      path,
    ).toEqual(path.match(/\{\w+\}/g) ?? [])
  }
})

test('every field has a meaning, and every named schema is used', () => {
  const inline = endpoints.flatMap((each) => schemasOf(each).map((schema) => [each.id, schema] as const))
  const fields = [...components, ...inline].flatMap(([name, schema]) => fieldsOf(schema, name))
  expect(
    fields.filter(({ schema }) => !schema.description).map(({ path }) => path),
    remedy,
  ).toEqual([])
  expect(new Set(inline.flatMap(([, schema]) => namesIn(schema)))).toEqual(new Set(components.keys()))
})

test.each([
  [200, '{"ID": "a", "Colour": "red"}', /additional properties Colour/],
  [200, '{}', /required property 'ID'/],
  [200, '{"ID": 1}', /ID must be string/],
  [418, '{}', /status 418 is not described/],
  [400, '{}', /not described with the type application\/json/],
])('a new session with the status %i and the body %s would be noticed', (status, body, fault) => {
  const response = { status, headers: { 'content-type': 'application/json' }, body: Buffer.from(body) }
  expect(responseFault('PUT', '/v1/session/create', response)).toMatch(fault)
})
