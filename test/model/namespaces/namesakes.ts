/** External nodes with the names of agents, in a namespace that no agent joins. Nothing that happens to an agent may change them. */
import { setTimeout as pause } from 'node:timers/promises'
import type { Names } from '../registry/names.ts'
import { json } from '../run/http.ts'
import { createNamespace } from '../run/namespace.ts'
import type { AgentName } from '../spec/world.ts'
import type { Namesake, Step } from './plan.ts'

const namespace = 'prod'
/** In simulated time. The leader compares all members with the catalog once a minute. */
const reconcileMs = 65_000

interface Row {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[]
}

export class Namesakes {
  readonly #names: Names
  /** The row of each node. */
  #expected = new Map<AgentName, string>()
  #saved = new Map<AgentName, string>()

  constructor(names: Names) {
    this.#names = names
  }

  start(): Promise<void> {
    return createNamespace(this.#server, namespace)
  }

  /** After each step that ends with servers. Resolves with the difference. */
  async follow({ operation, namesake }: Step): Promise<string | undefined> {
    if (operation.type === 'save') this.#saved = new Map(this.#expected)
    if (operation.type === 'restore') this.#expected = new Map(this.#saved)
    if (namesake && !this.#expected.has(namesake.node)) await this.#register(namesake)
    return this.#fault('')
  }

  /** No plan drains a host in all namespaces or lets it leave, so that comes after the last step. */
  async retireHosts(): Promise<string | undefined> {
    if (this.#expected.size === 0) return undefined
    for (const Node of this.#expected.keys())
      await json(this.#server, 'PUT /v1/catalog/override', { body: { Node, Maintenance: 'retired' } })
    const fault = await this.#fault(' after the drain of their hosts')
    if (fault) return fault
    for (const node of ['a', 'b'] as const) await this.#names.site.agents[node].kill('SIGTERM')
    await pause(reconcileMs)
    return this.#fault(' after the client agents have left')
  }

  get #server(): string {
    return this.#names.site.address('s1')
  }

  async #register({ node, hasCheck, hasAgentAddress }: Namesake): Promise<void> {
    const names = this.#names
    const Address = names.site.address(hasAgentAddress ? node : 'catalog')
    const body = {
      Node: node,
      Address,
      Service: { Service: names.real('db'), ID: names.real('db-1') },
      Checks: hasCheck ? [{ Name: 'ping', Status: 'passing' }] : [],
    }
    await json(this.#server, 'PUT /v1/catalog/register', { body, namespace })
    this.#expected.set(node, `${node} at ${Address} [${hasCheck ? 'ping passing' : ''}]`)
  }

  async #fault(when: string): Promise<string | undefined> {
    const line = `GET /v1/health/service/${this.#names.real('db')}`
    const rows = (await json<Row[]>(this.#server, line, { namespace })).map(({ Node, Checks }) => {
      const checks = Checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`)
      return `${Node.Node} at ${Node.Address} [${checks.join()}]`
    })
    const [actual, expected] = [rows, [...this.#expected.values()]].map((all) => all.toSorted().join('; '))
    return actual === expected ? undefined : `are {${actual}} instead of {${expected}}${when}`
  }
}
