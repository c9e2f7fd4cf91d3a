/** The health of what a namespace imports, as far as a token may see it. Pure. */
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import type { Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import { atPeer, importTable, type ImportedInstance } from '../peering/state/imports.ts'
import { hasImports, isAwaited, peeringTable, type Peering } from '../peering/state/peerings.ts'

type Counts = Record<'passing' | 'warning' | 'critical', number>

interface ImportSummary {
  readonly Name: string
  readonly Instances: Counts
  readonly Awaited?: boolean
  readonly Hidden?: 'instances'
}

interface SharedName extends ImportSummary {
  readonly LocalInstances: number
  readonly LocalNodes: readonly string[]
}

export interface PeerSummary {
  readonly Name: string
  readonly Namespace?: string
  readonly State: Peering['state']
  readonly SharedNames: readonly SharedName[]
  readonly Totals?: { readonly Services: number; readonly Instances: Counts }
  readonly Imports?: readonly ImportSummary[]
}

export interface Wanted {
  readonly hasTotals: boolean
  /** The one peer whose imported services are listed. */
  readonly importsOf: string | undefined
}

const localNodesMax = 20

const noCounts = (): Counts => ({ passing: 0, warning: 0, critical: 0 })

function sumOf(services: readonly ImportSummary[]): Counts {
  const sum = noCounts()
  for (const { Instances } of services)
    for (const status of ['passing', 'warning', 'critical'] as const) sum[status] += Instances[status]
  return sum
}

export class PeerSummaries {
  /** Whether anything was left out because the token may not read it. */
  isPartial = false
  readonly #state: StateReader
  /** Undefined if ACLs are disabled. */
  readonly #viewer: Authorizer | undefined

  constructor(state: StateReader, viewer: Authorizer | undefined) {
    this.#state = state
    this.#viewer = viewer
  }

  *list({ hasTotals, importsOf }: Wanted): Steps<readonly PeerSummary[]> {
    const found: PeerSummary[] = []
    for (const peering of this.#state.table(peeringTable).rows().all()) {
      const { name } = peering
      if (importsOf !== undefined && importsOf !== name) continue
      const shared = yield* this.#sharedNames(peering)
      const imports = hasTotals || importsOf === name ? yield* this.#imports(peering) : []
      // Whoever may read a shared name or an import learns its peer and that peer's state from the lookup anyway.
      const isKnown = shared.length + imports.length > 0
      if (!isKnown && !this.#may((viewer) => viewer.allows('peering', 'read', ''))) continue
      found.push({
        Name: name,
        ...(this.#seesNamespaceOf(peering) && { Namespace: peering.pairedNamespace }),
        State: peering.state,
        SharedNames: shared,
        ...(hasTotals && { Totals: { Services: imports.length, Instances: sumOf(imports) } }),
        ...(importsOf === name && { Imports: imports }),
      })
    }
    return found
  }

  /** `services share` names a peering after the other namespace, so then the name is no secret. */
  #seesNamespaceOf({ name, pairedNamespace }: Peering): boolean {
    if (pairedNamespace === '') return false
    return name === `ns-${pairedNamespace}` || (this.#viewer?.allows('peering', 'read', '') ?? true)
  }

  #may(allows: (viewer: Authorizer) => boolean): boolean {
    const isAllowed = !this.#viewer || allows(this.#viewer)
    this.isPartial ||= !isAllowed
    return isAllowed
  }

  #seesInstance({ node, service }: Record<'node' | 'service', { readonly name: string }>): boolean {
    return this.#may((viewer) => seesService(viewer, service.name) && seesNode(viewer, node.name))
  }

  #rows(peering: Peering, group: 'peer' | 'service', value: string): readonly ImportedInstance[] {
    return hasImports(peering) ? this.#state.table(importTable).rows().where(group, value) : []
  }

  /** Leaves out services without a visible instance. */
  *#summarize(rows: readonly ImportedInstance[]): Steps<ImportSummary[]> {
    const services = new Map<string, ImportSummary>()
    const hidden = new Set<string>()
    for (const { node, service, status } of rows) {
      yield
      if (!this.#seesInstance({ node, service })) {
        hidden.add(foldCase(service.name))
        continue
      }
      const summary = services.getOrInsertComputed(foldCase(service.name), () => ({
        Name: service.name,
        Instances: noCounts(),
      }))
      summary.Instances[status === 'none' ? 'passing' : status]++
    }
    return Array.from(services, ([name, each]) =>
      hidden.has(name) ? { ...each, Hidden: 'instances' } : each,
    )
  }

  *#imports(peering: Peering): Steps<readonly ImportSummary[]> {
    const services = yield* this.#summarize(this.#rows(peering, 'peer', peering.name))
    const awaited = new Set(peering.awaited)
    return services.map((each) => (awaited.has(foldCase(each.Name)) ? { ...each, Awaited: true } : each))
  }

  *#sharedNames(peering: Peering): Steps<readonly SharedName[]> {
    const found: SharedName[] = []
    for (const name of peering.sharedNames) {
      yield
      const rows = this.#rows(peering, 'service', atPeer(peering.name, name))
      const [summary] = yield* this.#summarize(rows)
      // With counts of 0, a name whose nodes are all hidden would look like an outage.
      const isVisible =
        rows.length > 0 ? summary !== undefined : this.#may((viewer) => seesService(viewer, name))
      if (!isVisible) continue
      const nodes = yield* this.#localNodes(name)
      found.push({
        ...(summary ?? { Name: name, Instances: noCounts() }),
        ...(isAwaited(peering, name) && { Awaited: true }),
        LocalInstances: nodes.length,
        LocalNodes: [...new Set(nodes)].slice(0, localNodesMax),
      })
    }
    return found
  }

  /** The node of each local instance. */
  *#localNodes(name: string): Steps<readonly string[]> {
    const nodes: string[] = []
    for (const instance of this.#state.instances(name).run().value) {
      if (this.#seesInstance(instance)) nodes.push(instance.node.name)
      yield
    }
    return nodes
  }
}
