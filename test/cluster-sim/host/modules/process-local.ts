/** `src/base/process-local.ts` for modules that all simulated processes share. */
import { current } from '../kernel/kernel.ts'

type Method = (...given: unknown[]) => unknown

let slots = 0

/** Each process gets its own value when it first uses the result. */
export function processLocal<T extends object>(create: () => T): T {
  const slot = slots++
  const own = (): object => (current().locals[slot] ??= create())
  return new Proxy({} as T, {
    get(_, key) {
      const target = own()
      const member: unknown = Reflect.get(target, key)
      return typeof member === 'function' ? (member as Method).bind(target) : member
    },
    set: (_, key, value) => Reflect.set(own(), key, value),
    has: (_, key) => Reflect.has(own(), key),
  })
}
