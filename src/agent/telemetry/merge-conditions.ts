/** Reports and `info` have one entry for each code, which must therefore stand for all namespaces. Pure. */
import { partsOf, type Condition } from '../../base/condition.ts'
import { defaultNamespace } from '../../base/rules/namespace.ts'

const namesMax = 8

export const conditionKey = ({ code, namespace = '' }: Condition): string => `${code} ${namespace}`

export function mergeNamespaces(conditions: readonly Condition[]): readonly Condition[] {
  if (conditions.every(({ namespace }) => namespace === undefined)) return conditions
  return [...Map.groupBy(conditions, ({ code }) => code).values()].flatMap((same) => {
    const names = [...new Set(same.map(({ namespace = defaultNamespace }) => namespace))].sort()
    const first = same.find(({ namespace }) => namespace === undefined) ?? same[0]
    if (!first || names.length === 1) return same
    const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
    // The names come first, because a report cuts a long message.
    const message = `in the namespaces ${names.slice(0, namesMax).join(', ')}${more}; for example, ${first.message}`
    const { namespace: _, ...rest } = first
    return [{ ...rest, message, namespaceCount: names.length, parts: same.flatMap(partsOf) }]
  })
}
