/** Shortens names that would look the same in the graph's boxes, by keeping the words that tell them apart. Pure. */

/** About this many characters fit into a box. */
const visibleLength = 12
const headLengthMin = 3

/** Each word includes the separator before it. */
const wordsOf = (name: string) => name.split(/(?=[-_.])/)

/** Has entries only for the names that need another label. */
export function shortNames(names: readonly string[]): ReadonlyMap<string, string> {
  const long = [...new Set(names)].filter((name) => name.length > visibleLength)
  const alike = [...Map.groupBy(long, (name) => name.slice(0, visibleLength)).values()]
  return new Map(alike.filter(({ length }) => length > 1).flatMap(labelsOf))
}

function labelsOf(names: readonly string[]): [string, string][] {
  const steps = names
    .map(wordsOf)
    .flatMap((words) => [...words, ''].map((word, at) => ({ prefix: words.slice(0, at).join(''), word })))
  const forks = [...Map.groupBy(steps, ({ prefix }) => prefix)].flatMap(([prefix, next]) =>
    next.some(({ word }) => word !== next[0]?.word) ? prefix : [],
  )
  const isFork = new Set(forks)
  return names.map((name) => {
    const words = wordsOf(name)
    const isKept = (at: number) => at === 0 || isFork.has(words.slice(0, at).join(''))
    const parts = words.map((word, at) =>
      isKept(at) ? (at === 0 || isKept(at - 1) ? word : word.slice(1)) : isKept(at - 1) ? '…' : '',
    )
    const [head = '', ...tail] = parts
    const rest = tail.join('')
    const room = Math.max(headLengthMin, visibleLength - rest.length)
    return [name, (rest.startsWith('…') ? head.slice(0, room) : head) + rest]
  })
}
