/** Reports how a restore affects cluster services, which no agent re-registers or removes. */
import { observing, type AgentApi } from '../agent-api.ts'
import type { Finding } from '../../archive/finding.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { printable } from '../../formats/printable.ts'
import { CliError, TransientCliError } from '../cli-error.ts'

export interface Instance {
  readonly id: string
  readonly node: string
  /** Undefined for `default`. */
  readonly namespace: string | undefined
}

const requestsMax = 8

/** Of all namespaces; `api` is in `default`. Undefined if the cluster cannot list them, which must not prevent a restore. */
export async function listClusterServices(api: AgentApi): Promise<readonly Instance[] | undefined> {
  try {
    const lists = [await listIn(api)]
    for (const name of await otherNamespaces(api)) lists.push(await listIn(api.withNamespace(name)))
    return lists.flat()
  } catch (error) {
    if (error instanceof CliError) return undefined
    throw error
  }
}

export async function otherNamespaces(api: AgentApi): Promise<readonly string[]> {
  try {
    const all = await api.call('GET /v1/namespaces', { query: { stale: true }, ...observing })
    if (!Array.isArray(all)) return []
    return all.map(({ Name }) => Name).filter((name) => name !== defaultNamespace)
  } catch (error) {
    // Consul lacks the endpoint.
    if (error instanceof CliError && !(error instanceof TransientCliError)) return []
    throw error
  }
}

async function listIn(api: AgentApi): Promise<readonly Instance[]> {
  const found: Instance[] = []
  const query = { stale: true, 'node-meta': 'cluster-services:true' }
  const nodes = (await api.call('GET /v1/catalog/nodes', { query, ...observing })).values()
  const readNodes = async (): Promise<void> => {
    for (const { Node: node } of nodes) {
      const contents = await api.call('GET /v1/catalog/node/{node}', {
        path: { node },
        query: { stale: true },
        ...observing,
      })
      for (const id of Object.keys(contents?.Services ?? {}))
        found.push({ id, node, namespace: api.namespace })
    }
  }
  await Promise.all(Array.from({ length: requestsMax }, readNodes))
  return found
}

export function changesOfClusterServices(
  before: readonly Instance[] | undefined,
  after: readonly Instance[],
): readonly Pick<Finding, 'text' | 'names'>[] {
  const namesOf = (instances: readonly Instance[]): Set<string> =>
    new Set(
      instances.map(({ id, node, namespace }) =>
        printable(`${id} on ${node}${namespace ? ` in namespace ${namespace}` : ''}`),
      ),
    )
  const had = namesOf(before ?? [])
  const has = namesOf(after)
  const back = before
    ? 'These cluster services are back. Deregister those that no longer run, unless a check removes them'
    : 'The cluster could not list its services before. Applications without an agent must register again, unless they are among these'
  return [
    {
      text: 'These cluster services were removed. Their applications must register again',
      names: [...had].filter((name) => !has.has(name)),
    },
    { text: back, names: [...has].filter((name) => !had.has(name)) },
  ].flatMap(({ text, names }) => (names.length > 0 ? { text, names: names.toSorted() } : []))
}
