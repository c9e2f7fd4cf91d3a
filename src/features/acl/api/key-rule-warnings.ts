/** Rules for keys that are valid, but match nothing that their author meant. */
import type { Policy } from '../../../access/policy.ts'

export function keyRuleWarnings({ rules, blocks }: Policy): readonly string[] {
  const ofKeys = [...rules, ...blocks.flatMap((block) => block.rules)].filter(
    ({ resource }) => resource === 'key',
  )
  return ofKeys
    .flatMap(({ name, isPrefix }) => {
      const rule = `${isPrefix ? 'key_prefix' : 'key'} ${JSON.stringify(name.slice(0, 80))}`
      if (name.endsWith('*'))
        return `${rule}: there are no wildcards; use key_prefix ${JSON.stringify(name.slice(0, -1).slice(0, 80))}`
      return name.startsWith('/') ? `${rule}: names of keys do not begin with a slash; remove it` : []
    })
    .slice(0, 5)
}
