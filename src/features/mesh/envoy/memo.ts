interface Step {
  byObject?: WeakMap<object, Step>
  byValue?: Map<unknown, Step>
  result?: { readonly value: unknown }
}

/**
 * Returns the same result for the same arguments, comparing objects by identity. A result lives as long as all of its object
 * arguments. Pass the most frequently changing object first, because other values live as long as the objects before them.
 */
export function memoized<Arguments extends readonly [object, ...unknown[]], Result>(
  compute: (...given: Arguments) => Result,
): (...given: Arguments) => Result {
  const first: Step = {}
  return (...given) => {
    const last = given.reduce<Step>(next, first)
    last.result ??= { value: compute(...given) }
    return last.result.value as Result
  }
}

/** Caches only the last result per owner. Use it for lists that are rebuilt while their items stay the same. */
export function memoizedList<Owner extends object, Extra, Item, Result>(
  compute: (owner: Owner, extra: Extra, items: readonly Item[]) => Result,
): (owner: Owner, extra: Extra, items: readonly Item[]) => Result {
  const lasts = new WeakMap<Owner, { readonly given: readonly unknown[]; readonly result: Result }>()
  return (owner, extra, items) => {
    const given = [extra, ...items]
    const last = lasts.get(owner)
    if (last?.given.length === given.length && given.every((each, at) => each === last.given[at]))
      return last.result
    const result = compute(owner, extra, items)
    lasts.set(owner, { given, result })
    return result
  }
}

function next(step: Step, key: unknown): Step {
  const isObject = typeof key === 'object' && key !== null
  const found = isObject ? step.byObject?.get(key) : step.byValue?.get(key)
  if (found) return found
  const created: Step = {}
  if (isObject) (step.byObject ??= new WeakMap()).set(key, created)
  else (step.byValue ??= new Map()).set(key, created)
  return created
}
