import { hash } from 'node:crypto'
import { Authorizers, type DefaultPolicy } from '../../../access/authorizers.ts'
import { isBuiltIn } from '../../../access/built-in.ts'
import type { Policy } from '../../../access/policy.ts'
import { readPolicy } from '../../../access/read-policy.ts'
import type { GrantedPolicy } from '../../../access/token-policies.ts'
import type { Logger } from '../../../base/logger.ts'
import { denied, type Authorizer } from '../../../ports/access.ts'

/** Compiles a token's policies into its permissions. Each stored policy is parsed only once. */
export class PolicyCompiler {
  readonly #authorizers: Authorizers
  readonly #log: Logger
  readonly #rules = new WeakMap<object, Policy | undefined>()

  constructor(defaultPolicy: DefaultPolicy, log: Logger) {
    this.#authorizers = new Authorizers({ defaultPolicy, hash: hashOf })
    this.#log = log
  }

  compile(policies: readonly GrantedPolicy[]): Authorizer {
    const rules = policies.map((policy) => this.#rulesOf(policy))
    // An unreadable rule may be one that denies access.
    return rules.every((each) => each !== undefined) ? this.#authorizers.of(rules) : denied
  }

  #rulesOf(policy: GrantedPolicy): Policy | undefined {
    const { record } = policy
    if (!record) return this.#read(policy)
    return this.#rules.getOrInsertComputed(record, () => this.#read(policy))
  }

  #read(granted: GrantedPolicy): Policy | undefined {
    const { name } = granted
    try {
      const policy = readGranted(granted)
      const fault = policy.blocks.find((block) => block.fault)?.fault
      if (fault) {
        const reason = `${fault}; its tokens are denied the records of those namespaces until it is corrected`
        this.#log.warn('a namespace block cannot be read', { policy: name, reason })
      }
      return policy
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      const reason = `${error.message}; its tokens are denied all access until it is corrected`
      this.#log.error('a policy cannot be read', { policy: name, reason })
      return undefined
    }
  }
}

/** Throws a `SyntaxError`. */
export function readGranted({ id, rules }: Pick<GrantedPolicy, 'id' | 'rules'>): Policy {
  return { ...readPolicy(rules, 'state'), isGlobal: isBuiltIn(id) }
}

/** The state looks up tokens by this hash. */
export const hashOf = (text: string): string => hash('sha256', text, 'base64')
