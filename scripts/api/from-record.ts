/** Derives a schema from a record: its fields, their types, and which may be absent or null. Only the meanings are added here. */
import type { Field, Fields } from '../../src/records/record.ts'
import type { Type } from '../../src/records/types.ts'
import {
  about,
  base64,
  choice,
  duration,
  either,
  flag,
  freeForm,
  integer,
  list,
  map,
  named,
  object,
  orNull,
  real,
  text,
  time,
  type Members,
  type Schema,
} from './schema.ts'

type Declared = Type<unknown> & { readonly fields?: Fields }

/**
 * By the path of a field, such as `DNS.TTL`, or by its name at any depth. A text describes the field. A schema replaces or adds it,
 * where handlers differ from the record; its key is the whole path, and ends with `?` if it is optional.
 */
type Notes = Members

/** The note for a field of Consul that Proconsul reads only to reject it. Its parts are not described. */
export const unsupported = 'Not supported; leave it empty.'

export const indexes = {
  CreateIndex: integer('The index of the write that created it.'),
  ModifyIndex: integer('The index of its last change.'),
}

const usualNotes: Notes = {
  CreateIndex: indexes.CreateIndex.description ?? '',
  ModifyIndex: indexes.ModifyIndex.description ?? '',
  Hash: 'A hash of its content.',
  Description: 'Free text.',
  Meta: 'Your own keys and values.',
  Namespace: 'Empty or `default`.',
  Partition: 'Empty or `default`.',
  Peer: unsupported,
  SamenessGroup: unsupported,
}

/** A record that has a name is referred to wherever another contains it. */
const references = new Map<Fields | undefined, Schema>()

interface Context {
  readonly notes: Notes
  readonly isSent: boolean
  /** Empty, or the path of the enclosing field with a dot. */
  readonly at: string
}

const deriving =
  (isSent: boolean) =>
  (
    name: string,
    description: string,
    record: Declared & { readonly fields: Fields },
    notes: Notes,
  ): Schema => {
    const reference = named(name, description, objectOf(record.fields, { notes, isSent, at: '' }))
    references.set(record.fields, reference)
    return reference
  }

/** For a record in responses. */
export const returned = deriving(false)
/** For a record that requests contain too, where any field may be left out. */
export const exchanged = deriving(true)

function objectOf(fields: Fields, context: Context): Schema {
  const { notes, at } = context
  const declared = Object.values(fields).flatMap((field) =>
    field.name ? [memberOf(field.name, field, context)] : [],
  )
  const added = Object.entries(notes)
    .filter(([key, note]) => typeof note !== 'string' && key.startsWith(at) && !key.includes('.', at.length))
    .map(([key, note]) => [key.slice(at.length), note] as const)
  return object(Object.fromEntries([...declared, ...added]))
}

function memberOf(
  name: string,
  { type, empty }: Field<unknown>,
  context: Context,
): readonly [string, Schema] {
  const { notes, isSent, at } = context
  const note = [notes[at + name], notes[name], usualNotes[name]].find((each) => typeof each === 'string')
  const zero = type.toJson(type.read(undefined))
  const schema = about(schemaOf(type, { ...context, at: `${at}${name}.` }, note === unsupported), note)
  const isNullable = empty ? empty === 'null' : zero === null
  const isOptional = isSent || (empty ? empty === 'omitted' : zero === undefined)
  return [isOptional ? `${name}?` : name, isNullable ? orNull(schema) : schema]
}

function schemaOf(type: Declared, context: Context, isOpaque: boolean): Schema {
  const { shape, fields, item, choices } = type
  if (item) return (shape.kind === 'list' ? list : map)(schemaOf(item, context, isOpaque))
  if (fields && !isOpaque) return references.get(fields) ?? objectOf(fields, context)
  switch (shape.kind) {
    case 'text':
      return choices ? choice(choices) : text()
    case 'number':
      return type.fromJson(0.5) === 0.5 ? real() : integer()
    case 'duration':
      return typeof type.toJson(1) === 'number' ? either([integer(), duration()]) : duration()
    case 'flag':
      return flag()
    case 'time':
      return time()
    case 'bytes':
      return base64()
    default:
      return freeForm()
  }
}
