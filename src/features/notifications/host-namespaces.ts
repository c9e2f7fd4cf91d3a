/** Every agent's host fails in `default`, so only its instances tell a dev laptop from a host of prod. Pure. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { authorizerIn } from '../../ports/access.ts'
import { isExternalNode } from '../../state/catalog/agent-nodes.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { StateReader } from '../../state/index.ts'
import { historyTimelines } from '../history/tables.ts'
import type { Failure } from './records.ts'
import { isVisible, type SelectionContext } from './selection.ts'

interface Context extends Pick<SelectionContext, 'root' | 'viewer' | 'announced'> {
  readonly states: ReadonlyMap<string, StateReader>
}

type Subject = Pick<Failure, 'node' | 'serviceId' | 'checkId'>

/** Valid for one pass. All arguments are rows of `default`. */
export class HostNamespaces {
  readonly #at: Context
  /** The open rows of nodes themselves, by node. */
  readonly #open: ReadonlyMap<string, readonly Failure[]>

  constructor(context: Context) {
    this.#at = context
    const own = context.announced.filter(({ serviceId, namespace }) => serviceId === '' && !namespace)
    this.#open = Map.groupBy(own, ({ node }) => node)
  }

  /**
   * The values of the selector `Namespaces`, of which one must match. With only the current one, removing a dead
   * host's instances would resolve its alert.
   */
  forFilter(subject: Subject): readonly (readonly string[])[] {
    if (!this.#isHost(subject)) return [[defaultNamespace]]
    const known = this.#openRow(subject)
    const current = this.#current(subject.node)
    return known ? [known.hostNamespaces ?? [defaultNamespace], current] : [current]
  }

  /** Labels identify an alert in Alertmanager, so an open row keeps its namespaces, or their absence. */
  labelled(row: Failure): Failure {
    if (!this.#isHost(row)) return row
    const known = this.#openRow(row)
    const hostNamespaces = known ? known.hostNamespaces : this.#current(row.node)
    return hostNamespaces?.some((name) => name !== defaultNamespace) ? { ...row, hostNamespaces } : row
  }

  #openRow({ node, checkId }: Subject): Failure | undefined {
    return this.#open.get(node)?.find((row) => row.checkId === checkId)
  }

  #isHost({ node, serviceId }: Subject): boolean {
    return serviceId === '' && this.#at.root.catalog.check(node, serfHealth) !== undefined
  }

  /** Where the watch's token sees an instance on the host. */
  #current(node: string): readonly string[] {
    const { root, states, viewer } = this.#at
    const hasInstance = ([name, state]: [string, StateReader]): boolean => {
      const members = state.store(historyTimelines).current().on(node)
      if (!members || isExternalNode(state.catalog, node, root.catalog)) return false
      const viewerThere = viewer && authorizerIn(viewer, name)
      return members.values().some((each) => each.serviceId !== '' && isVisible(viewerThere, each))
    }
    return [...states]
      .filter(hasInstance)
      .map(([name]) => name)
      .sort()
  }
}
