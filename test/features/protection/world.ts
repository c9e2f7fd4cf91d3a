import { silentLogger, type Fields } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { ProtectionLeader } from '../../../src/features/protection/leader.ts'
import type { CheckStatus, Labels, ServiceData } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { ask, registryWorld, type RegistryWorld } from '../../support/api-world.ts'
import { settle } from '../../support/settle.ts'
import { repeatOn } from '../../support/task-loop.ts'

export interface Row {
  readonly Node: { readonly Node: string }
  readonly Checks: readonly { readonly Status: string; readonly Output: string }[]
  readonly Protected?: true
}

export const nodesOf = (rows: unknown): string => (rows as Row[]).map(({ Node }) => Node.Node).join('')

/** One server with the service `web`. Its instances are on nodes whose names are single letters. */
export class World {
  readonly server: RegistryWorld
  readonly logged: (Fields & { readonly sentence: string })[] = []
  meta: Labels | undefined = { 'protect-threshold': '0.5' }
  #stop: (() => void) | undefined

  constructor(server = registryWorld()) {
    this.server = server
    server.registry.nowMs = () => 1_700_000_000_000 + server.clock.nowMs()
    this.elect()
  }

  /** Replaces the leader by one that knows only the state. */
  elect(): void {
    this.depose()
    const note = (sentence: string, fields?: Fields): void => void this.logged.push({ sentence, ...fields })
    const log = { ...silentLogger, info: note, warn: note }
    const { registry, clock } = this.server
    const leader = new ProtectionLeader(registry, { clock, log, metrics: silentMetrics })
    this.#stop = repeatOn(registry.state, clock, log)(leader)
  }

  depose(): void {
    this.#stop?.()
  }

  /** Lets the leader work before, during and after this time. */
  async pass(ms = 0): Promise<void> {
    for (const stepMs of [0, 100, 100, ms, 100, 100]) {
      this.server.clock.advance(stepMs)
      await settle()
    }
  }

  /** Registers passing instances, and waits until they are no longer new. */
  async begin(nodes: string): Promise<this> {
    this.set(nodes, 'passing')
    await this.pass()
    await this.pass(60_000)
    return this
  }

  set(nodes: string, status: CheckStatus, service: Partial<ServiceData> = {}): void {
    for (const name of nodes) {
      this.server.registry.apply({
        type: 'register',
        node: aNode({ name }),
        skipNodeUpdate: false,
        service: aService({ meta: this.meta, ...service }),
        checks: [aCheck({ serviceId: 'web-1', status, output: 'db' })],
      })
    }
  }

  check(nodes: string, id: string, status: CheckStatus, serviceId = ''): void {
    for (const name of nodes) {
      const checks = [aCheck({ id, status, serviceId })]
      const node = aNode({ name })
      this.server.registry.apply({ type: 'register', node, skipNodeUpdate: true, service: undefined, checks })
    }
  }

  deregister(nodes: string, checkId = ''): void {
    for (const node of nodes) this.server.registry.apply({ type: 'deregister', node, serviceId: '', checkId })
  }

  async passing(): Promise<string> {
    return nodesOf((await ask(this.server.api, 'GET /v1/health/service/web?passing')).json)
  }
}
