/** The cluster as the owner of services. It serves one request on the leader, through the agent's own handlers. */
import { setsReason } from '../../domain/maintenance.ts'
import { holdCheck, holdMaintenance, holdServiceChecks } from '../../agent/local/checks/held-check.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { maintenanceCheckId, reservedFor } from '../../domain/check-ids.ts'
import type { Stop } from '../../base/stop.ts'
import type {
  CheckDefinition,
  RestorableInstance,
  RunResult,
  ServiceOwner,
  ServiceRegistration,
  UpdateOutcome,
} from '../../ports/local-services.ts'
import type { Registry } from '../../ports/registry.ts'
import { onChange } from '../../server/leader/passes.ts'
import { emptyCommand } from '../../state/commands/command.ts'
import type { CheckRecord, CheckStatus, Command, ServiceData } from '../../state/index.ts'
import type { Coordinator } from './checks/coordinator.ts'
import type { Heartbeats } from './checks/heartbeats.ts'
import type { JobBoard } from './checks/job-board.ts'
import { definitionOf, planRestoration, restorableAs } from './expired-instances.ts'
import { planForgetting, type ExpiredRow } from './expired-table.ts'
import type { FormerOwners } from './former-owners.ts'
import { checkOf, checksAskedAs, viewOf } from './instances.ts'
import { planRegistration, planRemoval, type RegistrationContext, type Rules } from './registration.ts'
import {
  catalogCommand,
  checkTable,
  hasInstanceRow,
  instanceOf,
  replacedBy,
  type RegisterChange,
  type Subject,
  type View,
} from './tables.ts'
import type { Stamping } from '../../ports/stamp.ts'

/** The components that exist only on the leader. */
export interface Leading {
  readonly board: Pick<JobBoard, 'noteRegistered'>
  readonly heartbeats: Heartbeats
  readonly coordinator: Coordinator
  readonly formerOwners: FormerOwners
}

export interface OwnerParts extends Rules {
  readonly registry: Pick<Registry, 'state' | 'write' | 'nowMs'>
  readonly log: Logger
  /** Throws `raft.not-leader` on other servers. */
  readonly leading: () => Leading
  /** The IP address of the host that the request is about. Other hosts' checks are hidden from the request. */
  readonly host: string | undefined
  readonly caller: string
  readonly stamping?: Stamping
}

/** An ID changed owner between the permission check and the write, so the request must be retried. */
export class OwnerChangedError extends Error {}

export class ClusterOwner implements ServiceOwner {
  /** The log index of the last write. */
  appliedIndex: number | undefined
  readonly #parts: OwnerParts
  readonly #view: View
  readonly #reports: Promise<void>[] = []

  constructor(parts: OwnerParts) {
    this.#parts = parts
    this.#view = viewOf(parts.registry.state)
  }

  services(): ReturnType<ServiceOwner['services']> {
    return { get: (id) => instanceOf(this.#view, id) }
  }

  checks(): ReturnType<ServiceOwner['checks']> {
    return { get: (id) => [checkOf(this.#view, id)].find((check) => check && this.#isOnHost(check)) }
  }

  #isOnHost({ node }: CheckRecord): boolean {
    const { host } = this.#parts
    return host === undefined || this.#view.catalog.nodeRecord(node)?.address === host
  }

  onServicesChanged(run: () => void): Stop {
    const { state } = this.#parts.registry
    return onChange(state, state.nodesWithServices().topics, run)
  }

  registerService(
    service: ServiceData,
    definitions: readonly CheckDefinition[],
    replacesChecks: boolean,
    _token?: string,
    sidecar?: ServiceRegistration,
  ): Promise<void> {
    if (sidecar || service.proxy) {
      const reason = `a proxy needs an agent on its host; register ${JSON.stringify(service.id)} with that agent`
      throw failure('api.bad-request', { reason })
    }
    const checks = holdServiceChecks(service, definitions)
    const { host = '', caller } = this.#parts
    return this.#register({ host, caller, serviceId: service.id, service, checks, replacesChecks })
  }

  async registerCheck(definition: CheckDefinition): Promise<void> {
    const { serviceId } = definition
    const instance = instanceOf(this.#view, serviceId)
    const host = instance && this.#view.catalog.nodeRecord(instance.node)?.address
    if (host === undefined)
      throw failure('api.not-found', { reason: `ServiceID "${serviceId}" does not exist` })
    const checks = [holdCheck(definition)]
    const { caller } = this.#parts
    await this.#register({ host, caller, serviceId, service: undefined, checks, replacesChecks: false })
  }

  async #register(asked: RegistrationContext): Promise<void> {
    const command = planRegistration(this.#view, asked, this.#parts)
    const { board, heartbeats } = this.#parts.leading()
    const { serviceId: service, node, checks } = command.registration
    for (const { data } of checks) {
      board.noteRegistered({ node: node.name, id: data.id })
      if (data.type === 'ttl') heartbeats.renew(data.id)
    }
    if (this.#isRegistered(command)) return
    await this.#write(command)
    for (const holder of command.holders.filter(({ id }) => command.deletedServices.includes(id))) {
      const fields = { service, node: node.name, replaced: holder.id, from: holder.node }
      this.#parts.log.warn('an instance took over an ID from another address', fields)
    }
  }

  /** Many applications repeat their registration every few seconds. */
  #isRegistered({ deletedServices, deletedChecks, forgotten = [], registration }: RegisterChange): boolean {
    const rows = this.#view.rows(checkTable)
    return (
      deletedServices.length + deletedChecks.length + forgotten.length === 0 &&
      replacedBy(this.#view, registration).length === 0 &&
      hasInstanceRow(this.#view, registration) &&
      instanceOf(this.#view, registration.serviceId) !== undefined &&
      registration.checks.every(({ data, terms }) => rows.get(data.id)?.terms === terms) &&
      this.#parts.registry.state.catalog.isRegistered(catalogCommand(this.#view, registration))
    )
  }

  restorable(kind: Subject['kind'], id: string): readonly RestorableInstance[] {
    const { registry, caller } = this.#parts
    return restorableAs(this.#view, { kind, id }, caller, registry.nowMs()).map((row) => {
      const { service, checks } = definitionOf(row)
      return {
        services: [service],
        checkIds: checks.map(({ data }) => data.id),
        address: service.address || row.host,
        restore: () => this.#restore(row),
        // Without a stamp, because its receipt would be replayed as a successful deregistration.
        forget: () => this.#write(planForgetting([row]), { isStamped: false }),
      }
    })
  }

  async #restore(row: ExpiredRow): Promise<void> {
    const { guard, leading, log } = this.#parts
    if (!guard(row.host)) return
    const command = planRestoration(this.#view, row, this.#parts)
    const { node, checks } = command.change.registration
    for (const { data } of checks) if (data.type === 'ttl') leading().heartbeats.renew(data.id)
    await this.#write(command)
    log.info('a heartbeat has restored a deregistered service', { node: node.name, service: row.id })
  }

  async deregisterService(id: string): Promise<boolean> {
    if (!instanceOf(this.#view, id)) return false
    await this.#write(planRemoval(this.#view, id))
    return true
  }

  async deregisterCheck(id: string): Promise<boolean> {
    const check = checkOf(this.#view, id)
    if (!check) return false
    const isMaintenance = reservedFor(id) !== undefined
    await this.#write(
      isMaintenance
        ? { type: 'deregister', node: check.node, serviceId: '', checkId: id }
        : planRemoval(this.#view, check.serviceId, id),
    )
    return true
  }

  async setMaintenance(serviceId: string | undefined, reason: string | undefined): Promise<boolean> {
    const instance = instanceOf(this.#view, serviceId ?? '')
    const node = instance && this.#view.catalog.nodeRecord(instance.node)
    if (!node) return false
    const id = maintenanceCheckId(serviceId)
    if (reason === undefined) await this.deregisterCheck(id)
    else if (setsReason(checkOf(this.#view, id), reason)) {
      const { createIndex: _created, modifyIndex: _modified, ...data } = node
      const checks = [holdMaintenance(serviceId, reason).data]
      await this.#write({ type: 'register', node: data, skipNodeUpdate: true, service: undefined, checks })
    }
    return true
  }

  checksForUpdate(id: string): readonly CheckRecord[] {
    return checksAskedAs(this.#view, id).filter((check) => this.#isOnHost(check))
  }

  /** The write is asynchronous. `settled` waits for it, and rejects if it fails. */
  updateCheck(id: string, status: CheckStatus, output: string, only?: readonly string[]): UpdateOutcome {
    const checks = this.checksForUpdate(id).filter((check) => only?.includes(check.id) ?? true)
    const reporting = checks.filter(({ type }) => type === 'ttl')
    if (reporting.length === 0) return checks.length === 0 ? 'unknown' : 'not-ttl'
    const { heartbeats } = this.#parts.leading()
    for (const check of reporting) this.#reports.push(heartbeats.report(check, { status, output }))
    return 'updated'
  }

  async settled(): Promise<void> {
    await Promise.all(this.#reports)
  }

  runCheck(id: string): Promise<RunResult | undefined> {
    const check = checkOf(this.#view, id)
    return check ? this.#parts.leading().coordinator.requestRun(check) : Promise.resolve(undefined)
  }

  /** A retry that changed nothing needs an entry too, or its first attempt could still undo a later write. */
  async leaveReceipt(): Promise<void> {
    if (this.appliedIndex === undefined && this.#parts.stamping?.guard?.needsEntry)
      await this.#write(emptyCommand)
  }

  async #write(command: Command, { isStamped = true } = {}): Promise<void> {
    const { registry, stamping } = this.#parts
    const { index, result } = await registry.write(command, undefined, isStamped ? stamping : undefined)
    if ('refused' in result || !result.done) throw new OwnerChangedError()
    this.appliedIndex = index
  }
}
