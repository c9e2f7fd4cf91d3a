/** Builds the JSON Schemas of the API description. */

export interface Schema {
  readonly $ref?: string
  readonly type?: 'string' | 'integer' | 'number' | 'boolean' | 'array' | 'object' | 'null'
  readonly format?: string
  readonly description?: string
  readonly enum?: readonly string[]
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema | true
  readonly anyOf?: readonly Schema[]
}

/** A name that ends with `?` is optional. A text is short for a string with that description. */
export type Members = Readonly<Record<string, Schema | string>>

export const about = (schema: Schema, description?: string): Schema =>
  description ? { ...schema, description } : schema
const builder = (schema: Schema) => (description?: string) => about(schema, description)

export const text = builder({ type: 'string' })
export const integer = builder({ type: 'integer', format: 'int64' })
export const real = builder({ type: 'number' })
export const flag = builder({ type: 'boolean' })
export const time = builder({ type: 'string', format: 'date-time' })
/** Such as `1m30s`. JSON Schema's own format `duration` is that of ISO 8601. */
export const duration = builder({ type: 'string', format: 'go-duration' })
export const base64 = builder({ type: 'string', format: 'byte' })
export const binary = builder({ type: 'string', format: 'binary' })
export const freeForm = builder({ type: 'object', additionalProperties: true })

export const list = (items: Schema, description?: string): Schema =>
  about({ type: 'array', items }, description)
export const map = (values: Schema, description?: string): Schema =>
  about({ type: 'object', additionalProperties: values }, description)
export const choice = (values: readonly string[], description?: string): Schema =>
  about({ type: 'string', enum: values }, description)
export const either = (anyOf: readonly Schema[], description?: string): Schema =>
  about({ anyOf }, description)
export const orNull = ({ description, ...schema }: Schema): Schema =>
  either([schema, { type: 'null' }], description)
export const texts = builder(list(text()))
export const labels = builder(map(text()))

/** A later member replaces an earlier one of the same name, whether or not either is optional. */
export function object(members: Members, description?: string): Schema {
  const byName = new Map(
    Object.entries(members).map(([key, each]) => [key.replace(/\?$/, ''), { key, each }]),
  )
  const properties = Object.fromEntries(
    [...byName].map(([name, { each }]) => [name, typeof each === 'string' ? text(each) : each]),
  )
  const required = [...byName].flatMap(([name, { key }]) => (name === key ? name : []))
  return about({ type: 'object', properties, ...(required.length > 0 && { required }) }, description)
}

/** The schemas that have a name, which generated clients give to their types. */
export const components = new Map<string, Schema>()

export function named(name: string, description: string, schema: Schema): Schema {
  if (components.has(name)) throw new Error(`two schemas are named ${name}; rename one`)
  components.set(name, about(schema, description))
  return { $ref: `#/components/schemas/${name}` }
}

export const model = (name: string, description: string, members: Members): Schema =>
  named(name, description, object(members))
export const nameOf = ({ $ref }: Schema): string | undefined => $ref?.split('/').at(-1)
export const resolved = (schema: Schema): Schema => components.get(nameOf(schema) ?? '') ?? schema

/** The members of an object, for another that has most of them. */
export function membersOf(schema: Schema, ...except: readonly string[]): Members {
  const { properties = {}, required = [] } = resolved(schema)
  const members = Object.entries(properties).filter(([name]) => !except.includes(name))
  return Object.fromEntries(
    members.map(([name, each]) => [required.includes(name) ? name : `${name}?`, each]),
  )
}

export function optional(members: Members, ...required: readonly string[]): Members {
  const { properties = {} } = object(members)
  return Object.fromEntries(
    Object.entries(properties).map(([name, each]) => [required.includes(name) ? name : `${name}?`, each]),
  )
}

/** The members of a response that a request can set, all optional. */
export const writable = (schema: Schema, ...except: readonly string[]): Members =>
  optional(membersOf(schema, 'CreateIndex', 'ModifyIndex', 'Hash', ...except))

/** The items, values or alternatives of a schema. */
export function partsOf({ items, additionalProperties: values, anyOf = [] }: Schema): readonly Schema[] {
  return [items, values, ...anyOf].filter((each) => typeof each === 'object')
}

export interface Field {
  /** Such as `Service.Failover.NearestN`. */
  readonly path: string
  readonly schema: Schema
  readonly isRequired: boolean
}

/** All fields at any depth, without those of the named schemas that it refers to. */
export function fieldsOf(schema: Schema, at = ''): readonly Field[] {
  const own = Object.entries(schema.properties ?? {}).flatMap(([name, each]) => {
    const path = at ? `${at}.${name}` : name
    return [
      { path, schema: each, isRequired: schema.required?.includes(name) ?? false },
      ...fieldsOf(each, path),
    ]
  })
  const step = schema.items ? '[]' : schema.anyOf ? '' : '.*'
  return [...own, ...partsOf(schema).flatMap((part) => fieldsOf(part, at && at + step))]
}

/** The names of the schemas that it refers to, directly or through others. */
export function namesIn(schema: Schema): readonly string[] {
  const name = nameOf(schema)
  if (name) return [name, ...namesIn(resolved(schema))]
  return [...Object.values(schema.properties ?? {}), ...partsOf(schema)].flatMap(namesIn)
}
