/** Builds answers from instances that are sorted by distance. */
import type { Instance } from '../directory/directory.ts'
import type { Answer } from './answer.ts'

const isAlias = ({ lead, oneOf }: Answer): boolean => lead.length + oneOf.length > 0

/** The instances on the nearest node share the first place. An alias replaces all other records, so it must be one of theirs. */
export function sortedAnswer(
  instances: readonly Instance[],
  answerFor: (instances: readonly Instance[]) => Answer,
): Answer {
  const all = answerFor(instances)
  const count = instances.findIndex(({ node }) => node.name !== instances[0]?.node.name)
  if (count < 0) return all
  const nearest = answerFor(instances.slice(0, count))
  if (isAlias(all)) return isAlias(nearest) ? nearest : all
  return { ...all, isOrdered: true, tiedRows: isAlias(nearest) ? 0 : nearest.rows.length }
}
