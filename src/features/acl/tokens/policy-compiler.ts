import { hash } from 'node:crypto'
import { Authorizers, denied, type DefaultPolicy } from '../../../access/authorizers.ts'
import { readPolicy } from '../../../access/read-policy.ts'
import type { Rule } from '../../../access/rule.ts'
import type { GrantedPolicy } from '../../../access/token-policies.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Authorizer } from '../../../ports/access.ts'

/** Compiles a token's policies into its permissions. Each stored policy is parsed only once. */
export class PolicyCompiler {
  readonly #authorizers: Authorizers
  readonly #log: Logger
  readonly #rules = new WeakMap<object, readonly Rule[] | undefined>()

  constructor(defaultPolicy: DefaultPolicy, log: Logger) {
    this.#authorizers = new Authorizers({ defaultPolicy, hash: hashOf })
    this.#log = log
  }

  compile(policies: readonly GrantedPolicy[]): Authorizer {
    const rules = policies.map((policy) => this.#rulesOf(policy))
    // An unreadable rule may be one that denies access.
    return rules.every((each) => each !== undefined) ? this.#authorizers.of(rules) : denied
  }

  #rulesOf(policy: GrantedPolicy): readonly Rule[] | undefined {
    const { record } = policy
    if (!record) return this.#read(policy)
    if (!this.#rules.has(record)) this.#rules.set(record, this.#read(policy))
    return this.#rules.get(record)
  }

  #read({ name, rules }: GrantedPolicy): readonly Rule[] | undefined {
    try {
      return readPolicy(rules, 'state')
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      const reason = `${error.message}; its tokens are denied all access until it is corrected`
      this.#log.error('a policy cannot be read', { policy: name, reason })
      return undefined
    }
  }
}

/** The state looks up tokens by this hash. */
export const hashOf = (text: string): string => hash('sha256', text, 'base64')
