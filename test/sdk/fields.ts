/** Compares the types that the SDK's methods return with the responses in the API description. */
import { join } from 'node:path'
import { SignatureKind, SymbolFlags, TypeFlags, type Checker, type Type } from 'typescript/sync'
import { nameOf, namesIn, partsOf, resolved, type Schema } from '../../scripts/api/schema.ts'
import { withProject } from '../support/compiler.ts'

/** The object types inside of promises, lists, maps and unions. */
function recordsIn(checker: Checker, type: Type): readonly Type[] {
  const inside = (types: readonly Type[]): Type[] => types.flatMap((each) => recordsIn(checker, each))
  if (type.isUnionType()) return inside(type.getTypes() ?? [])
  if (
    type.isTypeReference() &&
    /^(?:Promise|Read|AsyncGenerator|(?:Readonly)?Array)$/.test(type.getSymbol()?.name ?? '')
  )
    return inside(checker.getTypeArguments(type))
  if (!(type.flags & (TypeFlags.Object | TypeFlags.Intersection))) return []
  const values = checker.getIndexInfosOfType(type).map(({ valueType }) => valueType)
  return values.length > 0 ? inside(values) : [type]
}

function memberOf(checker: Checker, types: readonly Type[], name: string): readonly Type[] {
  return types
    .flatMap((type) => checker.getPropertyOfType(type, name) ?? [])
    .flatMap((member) => checker.getTypeOfSymbol(member) ?? [])
}

/** A type with none of the fields may hold the records, as `Consumers` does. */
function unwrapped(checker: Checker, types: readonly Type[], fields: readonly string[]): readonly Type[] {
  const hasAny = (records: readonly Type[]): boolean =>
    fields.some((name) => memberOf(checker, records, name).length > 0)
  const outer = types.flatMap((type) => recordsIn(checker, type))
  if (fields.length === 0 || hasAny(outer)) return outer
  const inner = outer
    .flatMap((type) => checker.getPropertiesOfType(type))
    .flatMap((member) => checker.getTypeOfSymbol(member) ?? [])
    .flatMap((type) => recordsIn(checker, type))
  return hasAny(inner) ? inner : outer
}

/** A type that names no fields, such as `unknown` or `void`, lacks none. */
function lackedBy(checker: Checker, types: readonly Type[], schema: Schema, at: string): readonly string[] {
  const { properties = {}, anyOf = [] } = resolved(schema)
  const records = unwrapped(checker, types, Object.keys(properties))
  if (records.length === 0) return []
  const owner = nameOf(schema) ?? at
  // A parameter chooses among the forms of a response, and a method returns one of them.
  const forms = anyOf.filter((form) => namesIn(form).length > 0)
  if (records.length === 1 && forms.length > 1)
    return forms
      .map((form) => lackedBy(checker, records, form, owner))
      .reduce((a, b) => (b.length < a.length ? b : a))
  const own = Object.entries(properties).flatMap(([name, field]) => {
    const members = memberOf(checker, records, name)
    return members.length > 0 ? lackedBy(checker, members, field, `${owner}.${name}`) : `${owner}.${name}`
  })
  return [...own, ...partsOf(resolved(schema)).flatMap((part) => lackedBy(checker, records, part, owner))]
}

/** `responses` are by method, such as `kv.get`. Returns names such as `KeyValue.Flags`. */
export function untypedFields(responses: ReadonlyMap<string, Schema>): readonly string[] {
  return withProject('sdk/tsconfig.json', ({ checker }) => {
    const document = join(import.meta.dirname, '../../sdk/src/client.ts')
    const client = checker.resolveName('Client', SymbolFlags.Class, { document, position: 0 })
    if (!client) throw new Error(`${document} has no class Client`)
    const lacked = [...responses].flatMap(([method, schema]) => {
      const [group = '', name = ''] = method.split('.')
      const results = memberOf(
        checker,
        memberOf(checker, [checker.getDeclaredTypeOfSymbol(client)], group),
        name,
      )
        .flatMap((type) => checker.getSignaturesOfType(type, SignatureKind.Call))
        .flatMap((signature) => checker.getReturnTypeOfSignature(signature) ?? [])
      return lackedBy(checker, results, schema, method)
    })
    return [...new Set(lacked)].toSorted()
  })
}
