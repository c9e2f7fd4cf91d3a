/** Merges a split with a split of the nested splitter that it leads to. Pure. */
import type { HeaderModifiers } from '../entries/kinds/shared.ts'
import type { ChainSplit } from './chain.ts'

/** The last split to process a header wins: the inner split for requests, the outer split for responses. */
export function nestSplit(outer: ChainSplit, inner: ChainSplit): ChainSplit {
  const requestHeaders = inOrder(outer.definition.requestHeaders, inner.definition.requestHeaders)
  const responseHeaders = inOrder(inner.definition.responseHeaders, outer.definition.responseHeaders)
  return {
    definition: {
      ...inner.definition,
      ...(requestHeaders && { requestHeaders }),
      ...(responseHeaders && { responseHeaders }),
    },
    weight: Math.round(outer.weight * inner.weight) / 100,
    nextNode: inner.nextNode,
  }
}

type Modifiers = HeaderModifiers | undefined

function inOrder(first: Modifiers, last: Modifiers): Modifiers {
  if (!first || !last) return first ?? last
  return {
    add: { ...first.add, ...last.add },
    set: { ...first.set, ...last.set },
    remove: [...new Set([...first.remove, ...last.remove])],
  }
}

/** Each split carries its own copy of the headers, so they count towards the size of a chain. */
export function headerCount({ definition }: ChainSplit): number {
  const countOf = (changes: Modifiers): number =>
    changes ? Object.keys(changes.add).length + Object.keys(changes.set).length + changes.remove.length : 0
  return countOf(definition.requestHeaders) + countOf(definition.responseHeaders)
}
