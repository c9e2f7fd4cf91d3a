/** Real asynchronous work would never finish, and the run would silently go on without it. So all that is not listed throws. */
import { notSimulated } from '../kernel/kernel.ts'

/** An ordinary function, so that a module can extend or promisify it while it is loaded. */
function refusal(what: string): () => never {
  return function () {
    return notSimulated(what)
  }
}

export function refusing(owner: string, names: readonly string[]): Record<string, () => never> {
  return Object.fromEntries(names.map((name) => [name, refusal(`${owner}.${name}`)]))
}

/** A copy of a module with only its `pure` members, and the `simulated` ones. */
export function restrict(
  name: string,
  real: object,
  pure: readonly string[],
  simulated: object = {},
): object {
  const members: PropertyDescriptorMap = {}
  for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(real))) {
    const refuse = refusal(`${name}.${key}`)
    if (key === '__esModule' || pure.includes(key))
      members[key] = { value: Reflect.get(real, key), enumerable: true }
    else
      members[key] = {
        ...(typeof value === 'function' ? { value: refuse } : { get: refuse }),
        enumerable: true,
      }
  }
  return Object.create(Object.prototype, {
    ...members,
    ...Object.getOwnPropertyDescriptors(simulated),
  }) as object
}
