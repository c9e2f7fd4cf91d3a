import type { Access, Resource } from '../ports/access.ts'
import { isPlain, stronger, type Rule } from './rule.ts'
import { RuleTable } from './rule-table.ts'

/** The rules of several policies together. Each lookup returns the rule that decides; undefined: the default policy. */
export class RuleSet {
  readonly #tables: ReadonlyMap<Resource, RuleTable>

  /** At most one rule for each name or prefix of a resource: see `merge`. */
  constructor(merged: readonly Rule[]) {
    const byResource = Map.groupBy(merged, ({ resource }) => resource)
    this.#tables = new Map([...byResource].map(([resource, rules]) => [resource, new RuleTable(rules)]))
  }

  deciding(resource: Resource, access: Access, name: string): Rule | undefined {
    if (resource === 'intention' && name === '*') {
      return access === 'read'
        ? this.decidingAny(resource, access)
        : this.decidingAllBelow(resource, access, '')
    }
    const rule = this.#tables.get(resource)?.forName(isPlain(resource) ? '' : name)
    return rule ?? this.#inherited(resource)
  }

  decidingAllBelow(resource: Resource, access: Access, prefix: string): Rule | undefined {
    if (isPlain(resource)) return this.deciding(resource, access, '')
    return this.#tables.get(resource)?.forAllBelow(access, prefix)
  }

  decidingAny(resource: Resource, access: Access): Rule | undefined {
    return this.#tables.get(resource)?.forAny(access)
  }

  /** Only for resources with names. */
  readExceptions(resource: Resource, isAllowedByDefault: boolean): readonly Rule[] {
    return this.#tables.get(resource)?.readExceptions(isAllowedByDefault) ?? []
  }

  covering(rule: Rule): Rule | undefined {
    return this.#tables.get(rule.resource)?.covering(rule)
  }

  /** `operator` rules apply to these two unless they have rules of their own. */
  #inherited(resource: Resource): Rule | undefined {
    return resource === 'mesh' || resource === 'peering'
      ? this.#tables.get('operator')?.forName('')
      : undefined
  }
}

/** Leaves one rule for each name or prefix of a resource. */
export function merge(policies: Iterable<readonly Rule[]>): readonly Rule[] {
  const merged = new Map<string, Rule>()
  for (const rules of policies) {
    for (const rule of rules) {
      const key = `${rule.resource} ${rule.isPrefix} ${rule.name}`
      const other = merged.get(key)
      merged.set(key, other ? stronger(other, rule) : rule)
    }
  }
  return [...merged.values()]
}
