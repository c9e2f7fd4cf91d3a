/** Spells a schema so that clients from OpenAPI Generator, with its default settings, do what their users mean. */
import type { Schema } from './schema.ts'

/** With a boolean, `recurse(false)` would delete a whole tree. Generators ignore `enum` on booleans, and on inline parameters. */
export const presence: Schema = {
  type: 'string',
  enum: ['true'],
  description: 'The value of a switch. The agent takes any value as on, even `false`, so there is no other.',
}

const isContainer = ({ type, properties }: Schema): boolean =>
  type === 'array' || (type === 'object' && !properties)

/** `isSent`: requests contain it. */
export function forGenerators(schema: Schema, { isSent } = { isSent: false }): object {
  const {
    description,
    format,
    items,
    properties,
    required = [],
    additionalProperties: values,
    anyOf,
  } = schema
  const convert = (part: Schema): object => forGenerators(part, { isSent })
  const property = ([name, part]: [string, Schema]): [string, object] => {
    // Java sends an unset list or map as an empty one, unless it is nullable. A session would then have no checks.
    const mayBeUnset = isSent && !required.includes(name) && isContainer(part)
    return [name, { ...convert(part), ...(mayBeUnset && { type: [part.type, 'null'] }) }]
  }
  // The Java code for a choice between a free-form object and another value has a syntax error.
  const alternatives = anyOf?.filter(({ type }) => type !== 'null') ?? []
  if (alternatives.length > 1 && alternatives.some((each) => each.additionalProperties === true))
    return { description }
  return {
    ...schema,
    // An unknown format becomes 32 bits, too few for the flags of a lock.
    ...(format === 'uint64' && { format: 'int64' }),
    ...(items && { items: convert(items) }),
    ...(anyOf && { anyOf: anyOf.map(convert) }),
    ...(typeof values === 'object' && { additionalProperties: convert(values) }),
    // Generators take an object as closed, and would reject the fields of a later release.
    ...(properties && {
      properties: Object.fromEntries(Object.entries(properties).map(property)),
      additionalProperties: true,
    }),
  }
}
