/** Reports how a restore affects cluster services, which no agent re-registers or removes. */
import type { Node } from '../../../sdk/src/index.ts'
import type { AgentApi } from '../agent-api.ts'
import type { Finding } from '../../archive/finding.ts'
import { printable } from '../../base/syntax/printable.ts'
import { CliError } from '../cli-error.ts'

export interface Instance {
  readonly id: string
  readonly node: string
}

const requestsMax = 8

/** Undefined if the cluster cannot list them, which must not prevent a restore. */
export async function listClusterServices(api: AgentApi): Promise<readonly Instance[] | undefined> {
  const found: Instance[] = []
  try {
    const query = { stale: true, 'node-meta': 'cluster-services:true' }
    const nodes = (await api.get<readonly Node[]>('/v1/catalog/nodes', query)).values()
    const readNodes = async (): Promise<void> => {
      for (const { Node: node } of nodes) {
        const path = `/v1/catalog/node/${encodeURIComponent(node)}`
        const contents = await api.get<{ readonly Services: object } | null>(path, { stale: true })
        for (const id of Object.keys(contents?.Services ?? {})) found.push({ id, node })
      }
    }
    await Promise.all(Array.from({ length: requestsMax }, readNodes))
    return found
  } catch (error) {
    if (error instanceof CliError) return undefined
    throw error
  }
}

export function changesOfClusterServices(
  before: readonly Instance[] | undefined,
  after: readonly Instance[],
): readonly Pick<Finding, 'text' | 'names'>[] {
  const namesOf = (instances: readonly Instance[]): Set<string> =>
    new Set(instances.map(({ id, node }) => printable(`${id} on ${node}`)))
  const [had, has] = [namesOf(before ?? []), namesOf(after)]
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
