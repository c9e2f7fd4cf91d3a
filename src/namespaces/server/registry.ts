/** The registry of a namespace other than `default`. Its writes and its requests to other servers stay in it. */
import { refuseMesh } from '../api/rules.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Registry, WriteOptions } from '../../ports/registry.ts'
import { boundTo } from '../../ports/request.ts'
import { ServerRegistry, type RegistryParts, type RegistrySettings } from '../../server/registry.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { Author, Command, ServiceData } from '../../state/index.ts'
import type { NamespaceStore } from '../../state/namespaces/namespace-store.ts'
import { namespaceGone } from '../../state/namespaces/stores.ts'
import { NamespaceLimit } from './limit.ts'

export class NamespaceRegistry extends ServerRegistry {
  declare readonly state: NamespaceStore
  override readonly namespace: string
  /** On the leader: a node without `serfHealth` was written. Gossip has no event for that, but must now follow it. */
  readonly newNodes = new Listeners<[node: string]>()

  constructor(
    parts: RegistryParts & { readonly state: NamespaceStore },
    settings: RegistrySettings,
    root: ServerRegistry,
  ) {
    const { state } = parts
    const isCaughtUp = (): boolean => !state.isDeleted && parts.isCaughtUp()
    super({ ...parts, isCaughtUp, classify: boundTo(state.name, parts.classify) }, settings, {
      quota: new NamespaceLimit(parts, state, root),
      age: root.age,
      startRounds: root.startRounds,
      runningRestores: root.runningRestores,
      reportedConditions: root.reportedConditions,
    })
    this.namespace = state.name
  }

  override async write(
    command: Command,
    author?: Author,
    options?: WriteOptions,
  ): ReturnType<Registry['write']> {
    const { state, namespace: name } = this
    if (state.isDeleted) throw failure('namespace.unknown', { name })
    for (const service of servicesIn(state.registrationIn(command) ?? command)) refuseMesh(service, name)
    const added = nodesIn(command).filter((node) => !state.catalog.check(node, serfHealth))
    const written = await super.write(command, author, options)
    if (written.result === namespaceGone) throw failure('namespace.unknown', { name })
    for (const node of 'refused' in written.result ? [] : added) this.newNodes.notify(node)
    return written
  }

  /** All timers belong to the root. */
  override stop(): void {}
}

function nodesIn(command: Command): readonly string[] {
  if (command.type === 'register' || command.type === 'register-as-sent') return [command.node.name]
  if (command.type !== 'transaction') return []
  return command.operations.flatMap((operation) => (operation.on === 'node' ? operation.node.name : []))
}

function servicesIn(command: Command): readonly (ServiceData | undefined)[] {
  if (command.type === 'register' || command.type === 'register-as-sent') return [command.service]
  if (command.type !== 'transaction') return []
  return command.operations.flatMap((operation) => (operation.on === 'service' ? operation.service : []))
}
