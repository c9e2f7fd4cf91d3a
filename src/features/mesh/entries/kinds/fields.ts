/** The building blocks of all kinds of entries. */
import { hasValue, valueOf } from '../../../../formats/msgpack/value.ts'
import { field, optional, record, stamps } from '../../../../records/record.ts'
import type { Field, Fields, ObjectOf, RecordType } from '../../../../records/record.ts'
import { anything, choice, dictionary, orNil, text, type Type } from '../../../../records/types.ts'

/** A record type for an entry or a nested object. It ignores the derived fields in Consul's msgpack. */
export function entryRecord<F extends Fields>(fields: F): RecordType<ObjectOf<F>, F> {
  return record(fields, { snakeCase: true, ignored: ['Hash', 'Protocol'] })
}

/** JSON leaves the field out while it has its zero value. */
export function omitEmpty<T>(name: string, type: Type<T>): Field<T, string> {
  return field(name, type, { empty: 'omitted' })
}

type Optional<T> = ReturnType<typeof optional<T, string>>

/** An object that may be absent, which differs from an empty one. */
export function optionalObject<T>(name: string, type: Type<T>): Optional<T | undefined> {
  return optional(field(name, orNil(type)))
}

/** A number that may be absent, which differs from 0. */
export function optionalNumber(name: string, type: Type<number>): Field<number | undefined, string> {
  return field(name, {
    ...orNil(type),
    toJson: (value) => (value === undefined ? undefined : type.toJson(value)),
  })
}

/** A field of an unsupported feature. It is read only so that `unsupportedIn` can report it. */
export function unsupported<T>(name: string, type: Type<T>): Optional<T> {
  return optional(field(name, type))
}

type FreeForm = Readonly<Record<string, unknown>>

const unlessEmpty = (value: FreeForm): FreeForm => (hasValue(valueOf(value)) ? value : {})

/** An unsupported object. If it has only zero values, as clients send it, it counts as absent. */
export function unsupportedObject(name: string): Optional<FreeForm> {
  return unsupported(name, {
    ...anything,
    read: (value) => unlessEmpty(anything.read(value)),
    write: (value) => (Object.keys(value).length > 0 ? anything.write(value) : undefined),
    fromJson: (value, at) => unlessEmpty(anything.fromJson(value, at)),
  })
}

/** Consul stores these fields in references to other services, even if they are `default`. */
export const scope = { namespace: unsupported('Namespace', text), partition: unsupported('Partition', text) }

export const textMap = dictionary(text)

export function kindAndName<Kind extends string>(
  kind: Kind,
): { readonly kind: Field<Kind, string>; readonly name: Field<string, string> } {
  return { kind: field('Kind', choice(kind)), name: field('Name', text) }
}

export const metaAndIndexes = { meta: omitEmpty('Meta', textMap), ...stamps }
