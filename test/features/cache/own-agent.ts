/** The registrations of the agent `here`, beside the cache of a `TestHost`. */
import { expect, onTestFinished } from 'vitest'
import type { NodeContents } from '../../../src/agent/local/sync/core/compare.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { maintenanceCheckId } from '../../../src/domain/check-ids.ts'
import type { LocalNode } from '../../../src/features/cache/client/own/own-node.ts'
import { healthCheck } from '../../../src/state/catalog/serf-health.ts'
import type { CheckData, CheckStatus, ServiceData } from '../../../src/state/records.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { ask } from '../../support/api-world.ts'
import type { TestHost, TestServer } from './world.ts'

export class TestAgent implements LocalNode {
  readonly refused = new Map<string, string>()
  isBehind = false
  published: NodeContents | undefined
  settled = (): Promise<void> => Promise.resolve()
  readonly #host: TestHost
  readonly #node = aNode({ name: 'here' })
  readonly #services = new Map<string, ServiceData>()
  readonly #checks = new Map<string, CheckData>()
  readonly #listeners = new Listeners()
  readonly catalogSync = {
    registrations: () => ({ node: this.#node, services: this.#services, checks: this.#checks }),
    published: () => this.published,
    isUnanswered: () => this.isBehind,
    isCutOff: () => this.isBehind,
    conditions: () => [],
    unwritten: () => new Map(),
    changes: this.#listeners,
  }

  constructor(host: TestHost) {
    this.#host = host
    onTestFinished(host.ownNode.start(this))
  }

  denials(): ReadonlyMap<string, string> {
    return this.refused
  }

  /** With one check. */
  register(fields: Partial<ServiceData> & { readonly id: string }, status: CheckStatus = 'passing'): void {
    const { id } = fields
    this.#services.set(id, aService(fields))
    this.#checks.set(id, aCheck({ id, serviceId: id, status }))
    this.#listeners.notify()
  }

  deregister(id: string): void {
    this.#services.delete(id)
    for (const check of this.#checks.values()) if (check.serviceId === id) this.#checks.delete(check.id)
    this.#listeners.notify()
  }

  /** Of the node, if the ID is empty. */
  setMaintenance(serviceId: string, isOn: boolean): void {
    const id = maintenanceCheckId(serviceId || undefined)
    if (!isOn) this.#checks.delete(id)
    else if (serviceId === '' || this.#services.has(serviceId)) {
      this.#checks.set(id, aCheck({ id, serviceId, status: 'critical' }))
    }
    this.#listeners.notify()
  }

  /** Brings the catalog of a server up to date. */
  async sync({ registry }: TestServer = this.#host.reached): Promise<void> {
    const [{ state }, node] = [registry, this.#node.name]
    for (const { id } of state.registeredChecks(node).run().value) {
      if (!this.#checks.has(id) && id !== 'serfHealth')
        registry.apply({ type: 'deregister', node, serviceId: '', checkId: id })
    }
    for (const { id } of state.registeredNode(node).run().value?.services ?? []) {
      if (!this.#services.has(id)) registry.apply({ type: 'deregister', node, serviceId: id, checkId: '' })
    }
    for (const service of [undefined, ...this.#services.values()]) {
      const checks = [healthCheck(true), ...this.#checks.values()].filter(
        ({ serviceId }) => serviceId === (service?.id ?? ''),
      )
      registry.apply({ type: 'register', node: this.#node, skipNodeUpdate: false, service, checks })
    }
    this.published = { node: this.#node, services: new Map(this.#services), checks: new Map(this.#checks) }
    await this.#host.pass()
  }

  async override(fields: object, secret = ''): Promise<void> {
    const asked = { body: { Node: 'here', ...fields }, headers: { 'x-consul-token': secret } }
    expect(await ask(this.#host.reached.api, 'PUT /v1/catalog/override', asked)).toMatchObject({
      status: 200,
    })
    await this.#host.pass()
  }
}
