/** One reconciler for each namespace that the agent has joined. A container belongs to one, and is absent for all others. */
import type { Logger } from '../../base/logger.ts'
import type { Ending } from '../../domain/ending.ts'
import { defaultNamespace, namespaceFault } from '../../domain/namespace.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { LocalNamespaces } from '../../namespaces/agent/local-namespaces.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import type { Container } from './container.ts'
import type { Reconciler } from './reconciler.ts'

interface Parts {
  readonly locals: Pick<LocalNamespaces, 'agentDefault' | 'names' | 'get' | 'open' | 'opened' | 'claim'>
  readonly open: (namespace: string, local: LocalAgent) => Reconciler
  readonly log: Logger
}

export class Reconcilers {
  readonly #parts: Parts
  readonly #byName = new Map<string, Reconciler>()
  readonly #containers = new Map<string, Container>()
  readonly #unsubscribe: Stop

  constructor(parts: Parts) {
    this.#parts = parts
    const { locals } = parts
    for (const name of [defaultNamespace, ...locals.names()]) this.#add(name, locals.get(name))
    this.#unsubscribe = stopAll([
      locals.opened.add((name, local) => this.#add(name, local)),
      locals.claim((name) => this.#containers.values().some((each) => this.#namespaceOf(each) === name)),
    ])
  }

  all(): readonly Reconciler[] {
    for (const [name, reconciler] of this.#byName) {
      if (this.#parts.locals.get(name)) continue
      reconciler.stop()
      this.#byName.delete(name)
    }
    return [...this.#byName.values()]
  }

  sum(count: (reconciler: Reconciler) => number): number {
    return this.all().reduce((sum, each) => sum + count(each), 0)
  }

  stop(): void {
    this.#unsubscribe()
    for (const each of this.all()) each.stop()
    this.#byName.clear()
  }

  setContainer(id: string, container: Container | undefined, ending?: Ending): void {
    if (container) this.#containers.set(id, container)
    else this.#containers.delete(id)
    const own = container && this.#reconcilerOf(container)
    for (const each of this.all()) each.setContainer(id, each === own ? container : undefined, ending)
    if (container && !own) void this.#join(container)
  }

  reportCrash(container: Container, ending: Ending): void {
    const report = (): void => this.#reconcilerOf(container)?.reportCrash(container, ending)
    if (this.#reconcilerOf(container)) report()
    else void this.#join(container).then(report)
  }

  /** A join that has failed is tried again here. */
  renewResults(): void {
    for (const each of this.all()) each.renewResults()
    for (const container of this.#containers.values())
      if (!this.#reconcilerOf(container)) void this.#join(container)
  }

  #add(name: string, local: LocalAgent | undefined): void {
    if (!local) return
    this.#byName.get(name)?.stop()
    const reconciler = this.#parts.open(name, local)
    this.#byName.set(name, reconciler)
    for (const [id, container] of this.#containers)
      if (this.#namespaceOf(container) === name) reconciler.setContainer(id, container)
  }

  /** With an invalid name, a container has no services, and its plan reports why. */
  #namespaceOf({ namespace }: Container): string {
    return namespace !== undefined && namespaceFault(namespace) === undefined
      ? namespace
      : this.#parts.locals.agentDefault
  }

  #reconcilerOf(container: Container): Reconciler | undefined {
    const name = this.#namespaceOf(container)
    return this.#parts.locals.get(name) && this.#byName.get(name)
  }

  #join(container: Container): Promise<unknown> {
    const { locals, log } = this.#parts
    const namespace = this.#namespaceOf(container)
    return locals.open(namespace).catch((error: unknown) =>
      log.error('cannot register a container in its namespace', {
        container: container.name,
        namespace,
        error,
      }),
    )
  }
}
