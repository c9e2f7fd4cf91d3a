/** The tokens that the operator has handed out. */
import { rulesIn } from '../../support/test-namespace.ts'
import type { Run } from '../run.ts'
import type { Host } from './host.ts'
import { jsonOf } from './http.ts'

const uuidOf = (kind: string, number: number): string =>
  `${kind}-0000-4000-8000-${String(number).padStart(12, '0')}`
const secretOf = (number: number): string => uuidOf('5ec2e700', number)

export const accessorOf = (secret: string): string => uuidOf('acce5502', Number(secret.slice(-12)))

export const secrets = { management: secretOf(1), recovery: secretOf(2), programs: secretOf(3) }

const rule = (resource: string, policy: string): string => `${resource}_prefix "" { policy = "${policy}" }`

/** This right in `default` lets an agent sync its node in every namespace. */
const ofHost = rule('node', 'write')

const policies = {
  programs: [
    rule('service', 'write'),
    rule('key', 'write'),
    rule('session', 'write'),
    rule('node', 'read'),
    rule('query', 'read'),
  ],
  discovery: [rule('service', 'read'), rule('node', 'read'), rule('query', 'read')],
  agent: [ofHost, rule('service', 'read')],
  'narrow-agent': [ofHost],
}
export type Policy = keyof typeof policies

export class Tokens {
  readonly #run: Run
  readonly #policyBySecret = new Map<string, Policy>([[secrets.programs, 'programs']])
  #count = 3
  #isProviding = false

  constructor(run: Run) {
    this.#run = run
  }

  newSecret(): string {
    return secretOf(++this.#count)
  }

  /** A secret for that purpose on a host. It works after `provide`. */
  issue(purpose: keyof Host['tokens']): string {
    const secret = this.newSecret()
    const ofAgents = this.#run.settings.hasNarrowAgentTokens ? 'narrow-agent' : 'agent'
    this.#policyBySecret.set(secret, purpose === 'dns' ? 'discovery' : ofAgents)
    return secret
  }

  async setUp(): Promise<void> {
    const { cluster, settings } = this.#run
    for (const [Name, rules] of Object.entries(policies)) {
      const placed = rules.map((each) => (each === ofHost ? each : rulesIn(settings.namespace, each)))
      await cluster.insist('PUT /v1/acl/policy', { body: { Name, Rules: placed.join('\n') } })
    }
    await this.provide()
  }

  /** Creates the issued tokens that the cluster lacks, as after a restore. */
  async provide(): Promise<void> {
    // Creating a token twice gives status 500, which would count as a failed call.
    while (this.#isProviding) await this.#run.world.sleep(100)
    this.#isProviding = true
    await this.#createMissing()
    this.#isProviding = false
  }

  /** A failed request may have created its token, so a new list precedes each retry. */
  async #createMissing(): Promise<void> {
    const { cluster, settings, world } = this.#run
    for (; settings.hasAccessControl; await world.sleep(10)) {
      const existing = jsonOf<{ AccessorID: string }[]>(await cluster.insist('GET /v1/acl/tokens'))
      const exists = (secret: string): boolean =>
        existing.some(({ AccessorID }) => AccessorID === accessorOf(secret))
      const missing = [...this.#policyBySecret].filter(([secret]) => !exists(secret))
      if (missing.length === 0) return
      for (const [SecretID, Name] of missing) {
        const body = { SecretID, AccessorID: accessorOf(SecretID), Policies: [{ Name }] }
        const { status } = await cluster.anyHost().ask('PUT /v1/acl/token', { body })
        if (status !== 200) await world.sleep(500)
      }
    }
  }

  async replace(host: Host, purpose: keyof Host['tokens']): Promise<void> {
    const secret = this.issue(purpose)
    await this.provide()
    host.tokens[purpose] = secret
    await host.reload()
  }

  async revoke(secret: string): Promise<void> {
    this.#policyBySecret.delete(secret)
    await this.#run.cluster.insist(`DELETE /v1/acl/token/${accessorOf(secret)}`, {}, /not found|cannot find/i)
  }
}
