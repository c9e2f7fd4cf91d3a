/** Converts the JSON of a record to another form without reading it, so that fields beside the declared ones pass unchanged. */
import { mapFields } from '../formats/msgpack/value.ts'
import { base64, isObject, milliseconds, time, type Shape, type Type } from './types.ts'

export type Convert = (json: unknown) => unknown

/** Returns the conversion for values of a shape, or undefined to look at their parts. */
export type Rule = (shape: Shape) => Convert | undefined

/** The function leaves null and absent values alone, and copies only the parts that `rule` may change. */
export function converter(shape: Shape, rule: Rule): Convert {
  return compile(shape, rule) ?? ((json) => json)
}

function compile(shape: Shape, rule: Rule): Convert | undefined {
  const convert = rule(shape) ?? compileParts(shape, rule)
  return convert && ((json) => (json === undefined || json === null ? json : convert(json)))
}

function compileParts(shape: Shape, rule: Rule): Convert | undefined {
  if (shape.kind === 'object') return compileFields(shape.fields, rule)
  const item = 'item' in shape ? compile(shape.item, rule) : undefined
  if (!item) return undefined
  return (json) => (Array.isArray(json) ? json.map(item) : isObject(json) ? mapFields(json, item) : json)
}

function compileFields(fields: Readonly<Record<string, Shape>>, rule: Rule): Convert | undefined {
  const changing = Object.entries(fields).flatMap(([name, shape]) => {
    const convert = compile(shape, rule)
    return convert ? [[name, convert] as const] : []
  })
  if (changing.length === 0) return undefined
  return (json) => {
    const result: Record<string, unknown> = { ...(json as object) }
    for (const [name, convert] of changing) if (name in result) result[name] = convert(result[name])
    return result
  }
}

const textInJson: Partial<Record<Shape['kind'], Type<unknown>>> = {
  duration: milliseconds,
  time,
  bytes: base64,
}

/** For replies to Consul agents. Durations that are numbers already, as those agents sent them, stay exact. */
export function toMsgpack(shape: Shape): Convert {
  return converter(shape, ({ kind }) => {
    const type = textInJson[kind]
    return type && ((json) => (typeof json === 'string' ? type.write(type.fromJson(json)) : json))
  })
}
