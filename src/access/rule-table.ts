import { compareText } from '../base/order.ts'
import type { Access } from '../ports/access.ts'
import { grants, type Rule } from './rule.ts'

/** The rules for one resource. Each lookup returns the rule that decides; undefined if none does. */
export class RuleTable {
  readonly #exact = new Map<string, Rule>()
  /** Sorted by name. A prefix sorts before everything that begins with it. */
  readonly #prefixes: readonly Rule[]
  /** For each prefix, the position of the longest other prefix that it starts with; -1 if there is none. */
  readonly #outer: Int32Array
  readonly #sorted: readonly Rule[]
  /** Cached, because it is needed for every list that is read. */
  readonly #forAll = new Map<Access, Rule | undefined>()

  /** At most one rule for each name, and one for each prefix. */
  constructor(rules: readonly Rule[]) {
    this.#sorted = rules.toSorted((a, b) => compareText(a.name, b.name))
    for (const rule of rules) if (!rule.isPrefix) this.#exact.set(rule.name, rule)
    this.#prefixes = this.#sorted.filter(({ isPrefix }) => isPrefix)
    this.#outer = new Int32Array(this.#prefixes.length)
    this.#prefixes.forEach(({ name }, at) => {
      this.#outer[at] = this.#enclosing(at - 1, name)
    })
  }

  /** The exact rule, else the one with the longest prefix. */
  forName(name: string): Rule | undefined {
    return this.#exact.get(name) ?? this.#longestPrefix(name)
  }

  /** The rule that decides what `rule` is about, leaving aside exceptions below a prefix. */
  covering({ name, isPrefix }: Rule): Rule | undefined {
    return isPrefix ? this.#longestPrefix(name) : this.forName(name)
  }

  /** The deciding rule for all names that begin with `prefix`: any rule that denies one of them decides. */
  forAllBelow(access: Access, prefix: string): Rule | undefined {
    if (prefix !== '') return this.#weakestBelow(access, prefix)
    return this.#forAll.getOrInsertComputed(access, () => this.#weakestBelow(access, prefix))
  }

  /** The deciding rule for whether any name is allowed: any rule that allows one decides. */
  forAny(access: Access): Rule | undefined {
    for (const rule of this.#sorted) if (grants(rule, access)) return rule
    return this.#longestPrefix('')
  }

  /**
   * The rules without which some name would get another answer for reading. A host's `node "web-1" { policy = "write" }`
   * is not one of them if the prefix `web-` is readable anyway. Their order does not depend on that of the policies.
   */
  readExceptions(isAllowedByDefault: boolean): readonly Rule[] {
    const allows = (rule: Rule | undefined): boolean => (rule ? grants(rule, 'read') : isAllowedByDefault)
    const prefixes = this.#prefixes.filter(
      (rule, at) => allows(rule) !== allows(this.#prefixes[this.#outer[at] as number]),
    )
    const names = this.#sorted.filter(
      (rule) => !rule.isPrefix && allows(rule) !== allows(this.#longestPrefix(rule.name)),
    )
    return [...prefixes, ...names]
  }

  #weakestBelow(access: Access, prefix: string): Rule | undefined {
    const base = this.#longestPrefix(prefix)
    if (base && !grants(base, access)) return base
    for (let at = firstAfter(this.#sorted, prefix, false); at < this.#sorted.length; at += 1) {
      const rule = this.#sorted[at] as Rule
      if (!rule.name.startsWith(prefix)) break
      if (!grants(rule, access)) return rule
    }
    return base
  }

  #longestPrefix(name: string): Rule | undefined {
    if (this.#prefixes.length === 0) return undefined
    return this.#prefixes[this.#enclosing(firstAfter(this.#prefixes, name, true) - 1, name)]
  }

  /** Every prefix of a name is the last prefix that sorts before the name, or encloses that one. */
  #enclosing(last: number, name: string): number {
    let at = last
    while (at >= 0 && !name.startsWith((this.#prefixes[at] as Rule).name)) at = this.#outer[at] as number
    return at
  }
}

/** The position of the first rule whose name sorts after this one. An equal name counts too, unless `passesEqual`. */
function firstAfter(rules: readonly Rule[], name: string, passesEqual: boolean): number {
  let from = 0
  let to = rules.length
  while (from < to) {
    const middle = (from + to) >> 1
    const other = (rules[middle] as Rule).name
    if (other < name || (passesEqual && other === name)) from = middle + 1
    else to = middle
  }
  return from
}
