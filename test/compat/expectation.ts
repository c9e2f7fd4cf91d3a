/** Words in which a difference says what is expected of us. */
import type { Picture } from './picture.ts'

export type Members = Readonly<Record<string, unknown>>

export const without = (members: Members, name: string): Members =>
  Object.fromEntries(Object.entries(members).filter(([each]) => each !== name))

/** True for answers that can be waited for. */
export function isQuery({ headers }: Picture): boolean {
  // What an agent answers from its own memory may have an index too.
  return 'x-consul-index' in headers && 'x-consul-knownleader' in headers
}

export function withHeaders(picture: Picture, headers: Picture['headers']): Picture {
  return { ...picture, headers: { ...picture.headers, ...headers } }
}

export function withoutHeaders(picture: Picture, unwanted: RegExp): Picture {
  const kept = Object.entries(picture.headers).filter(([name]) => !unwanted.test(name))
  return { ...picture, headers: Object.fromEntries(kept) }
}

/** A sentence in place of whatever there was. */
export function refusal(status: number, body: string | RegExp): Picture {
  const headers = {
    vary: 'Accept-Encoding',
    'content-type': 'text/plain; charset=utf-8',
    'x-consul-default-acl-policy': 'allow',
  }
  return { status, headers, body }
}

/** For sentences that tell the same in other words: those of the first pair that fits. */
export function reworded(
  picture: Picture,
  words: readonly (readonly [theirs: RegExp, ours: string | RegExp])[],
): Picture {
  const { body } = picture
  const found = typeof body === 'string' ? words.find(([theirs]) => theirs.test(body)) : undefined
  return found ? { ...picture, body: found[1] } : picture
}

/** Every object in the answer, however deep, as `edit` leaves it. */
export function withMembers(picture: Picture, edit: (members: Members) => Members): Picture {
  const walk = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(walk)
    if (typeof value !== 'object' || value === null || value instanceof RegExp) return value
    return Object.fromEntries(
      Object.entries(edit(value as Members)).map(([name, each]) => [name, walk(each)]),
    )
  }
  return { ...picture, body: walk(picture.body) }
}
