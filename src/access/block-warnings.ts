/** The mistakes in a namespace block that cannot be refused, because earlier releases saved them. */
import { defaultNamespace } from '../domain/namespace.ts'
import { isPossibleLabel, labelText, type Block } from './policy.ts'

const blockContent =
  'rules for keys, services, sessions, queries and nodes, such as service_prefix "" { policy = "read" }'

export function blockWarnings(block: Block): readonly string[] {
  if (block.fault)
    return [`${block.fault}. Until that is corrected, this block denies everything in its namespaces`]
  return [...new Set(mistakesIn(block))].map((mistake) => `${labelText(block)}: ${mistake}`)
}

function mistakesIn(block: Block): readonly string[] {
  const { name, isPrefix, rules, unknown = [], ignored = [] } = block
  if (!isPrefix && name === defaultNamespace)
    return ['blocks never apply to "default", so this one grants nothing; move its rules out of the block']
  if (!isPossibleLabel(block)) {
    const remedy = name.includes('*')
      ? 'there are no wildcards, but namespace_prefix "" matches all namespaces except default'
      : 'use lower-case letters, digits and inner dashes'
    return [`no namespace can have this name, so the block grants nothing; ${remedy}`]
  }
  const mistakes = [
    ...unknown.map((key) => `there are no rules called ${JSON.stringify(key)}, so they are ignored`),
    ...ignored.map(
      (key) => `${JSON.stringify(key)} grants nothing in a block, which takes only ${blockContent}`,
    ),
  ]
  return mistakes.length + rules.length > 0
    ? mistakes
    : [`an empty block grants nothing; add ${blockContent}`]
}
