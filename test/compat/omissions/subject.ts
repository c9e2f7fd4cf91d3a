/** A complete write, from which each field and each parameter is left out in turn. Requests are lines as in `case.ts`. */
import type { Shape } from '../../../src/records/types.ts'

export interface Subject {
  readonly name: string
  /** Method and target. Its answer is named `made`. */
  readonly write: string
  /** How an existing object is changed, if not by `write`. `false` if the write never meets one, or another subject shows that. */
  readonly update?: string | false
  /** Text is sent as it is. */
  readonly body?: unknown
  /** Further members of the body of an update. */
  readonly identity?: object
  /** What the endpoint reads. Each of its fields must be in the body of some subject. */
  readonly shape?: Shape
  /** Sent once. */
  readonly given?: readonly string[]
  /** Sent before each case. */
  readonly before?: readonly string[]
  /** Their answers are compared. */
  readonly read?: readonly string[]
  /** Sent after each case. */
  readonly clear?: readonly string[]
  /** Paths in answers that are not compared. */
  readonly unstable?: RegExp
}

export interface Omission {
  /** Such as `Service.Port`, or `?cas`. */
  readonly field: string
  readonly body: unknown
  readonly parameter?: string
}

export function omissionsOf({ write, body }: Subject): Omission[] {
  const parameters = [...new URLSearchParams(write.split('?')[1]).keys()]
  return [
    ...(body === undefined ? [] : [{ field: 'the body', body: undefined }]),
    ...parameters.map((parameter) => ({ field: `?${parameter}`, body, parameter })),
    ...withoutEach(body),
  ]
}

function withoutEach(value: unknown): Omission[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, member]) => {
    const inner = withoutEach(member).map(({ field, body }) => ({
      field: `${name}.${field}`,
      body: Array.isArray(value) ? value.with(Number(name), body) : { ...value, [name]: body },
    }))
    return Array.isArray(value) ? inner : [{ field: name, body: { ...value, [name]: undefined } }, ...inner]
  })
}

/** In a body, the index in the answer named `now`. */
export const currentIndex = '{now.ModifyIndex}'

export function line(request: string, body: unknown): string {
  if (body === undefined) return request
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  return `${request} ${text.replace(`"${currentIndex}"`, currentIndex)}`
}

/** For a body that is no record: the fields in what its reader returns, and the shapes of those that have more. */
export function shapeFrom(read: object, nested: Readonly<Record<string, Shape>> = {}): Shape {
  const plain = Object.keys(read).map((name): [string, Shape] => [name, { kind: 'anything' }])
  return { kind: 'object', fields: { ...Object.fromEntries(plain), ...nested } }
}

/** Answers show whether such an ID was kept or replaced. */
export const fixedIdStart = 'abcdef00-0000-4000-8000-00000000000'
export const fixedId = (digit: number): string => fixedIdStart + digit
