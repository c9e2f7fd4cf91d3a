/** Copies the part of a catalog that a transaction can read or change, so that its cost does not depend on the rest. */
import type { NodeOperation, Operation } from '../commands/operations.ts'
import type { CheckRecord } from '../records.ts'
import type { Catalog } from './catalog.ts'
import type { Host } from './host.ts'

/** `branch` must be empty. */
export function branchCatalog(source: Catalog, branch: Catalog, operations: readonly Operation[]): void {
  const copier = new Copier(branch)
  for (const operation of operations) {
    if (operation.on === 'key' || operation.on === 'session') continue
    if (operation.on === 'node') {
      copyForNode(source, copier, operation)
      continue
    }
    const host = source.host(operation.node)
    if (!host) continue
    copier.node(host)
    if (operation.on === 'check') {
      copier.service(host, operation.check.serviceId)
      copier.check(host, host.check(operation.check.id))
    } else if (operation.verb === 'get') copier.service(host, operation.service.id)
    else copier.serviceWithChecks(host, operation.service.id)
  }
}

function copyForNode(source: Catalog, copier: Copier, { verb, node }: NodeOperation): void {
  const registration = { node, skipNodeUpdate: false, service: undefined, checks: [] }
  const isDelete = verb.startsWith('delete')
  const changes = isDelete || (verb !== 'get' && !source.isRegistered({ type: 'register', ...registration }))
  for (const name of [node.name, source.nodeById(node.id)?.name]) {
    const host = name === undefined ? undefined : source.host(name)
    if (host && changes) copier.everything(host)
    else if (host) copier.node(host)
  }
}

/** Copies each record at most once. */
class Copier {
  readonly #branch: Catalog
  readonly #copies = new Map<Host, Host>()
  /** Hosts and instances whose checks were all copied. */
  readonly #complete = new Set<object>()

  constructor(branch: Catalog) {
    this.#branch = branch
  }

  node(host: Host): Host {
    return this.#copies.getOrInsertComputed(host, () => this.#branch.restoreNode(host.record))
  }

  service(host: Host, id: string): void {
    const service = host.instance(id)?.service
    const copy = this.node(host)
    if (service && !copy.instance(id)) this.#branch.restoreService(copy, service)
  }

  check(host: Host, check: CheckRecord | undefined): void {
    const copy = this.node(host)
    if (check && !copy.check(check.id)) copy.setCheck(check)
  }

  serviceWithChecks(host: Host, id: string): void {
    const instance = host.instance(id)
    if (!instance || this.#complete.has(instance)) return
    this.#complete.add(instance)
    this.service(host, id)
    for (const check of host.checksOf(id)) this.check(host, check)
  }

  everything(host: Host): void {
    if (this.#complete.has(host)) return
    this.#complete.add(host)
    this.node(host)
    for (const { id } of host.services()) this.service(host, id)
    for (const check of host.checks()) this.check(host, check)
  }
}
