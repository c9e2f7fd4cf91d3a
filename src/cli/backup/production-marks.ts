/** A backup from before a namespace was marked as production removes that protection. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { observing, type AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'

interface Saved {
  readonly name: string
  readonly isProduction?: boolean
}

/** The namespaces that a restore of `saved` keeps, but without their mark. `api` is in `default`. */
export async function marksLostBy(saved: readonly Saved[], api: AgentApi): Promise<string[]> {
  const all = await api
    .call('GET /v1/namespaces', { query: { stale: true }, ...observing })
    .catch((error: unknown) => {
      // Consul lacks the endpoint, and a cluster that cannot list its namespaces must still be restorable.
      if (error instanceof CliError) return []
      throw error
    })
  const isUnmarked = (name: string): boolean => {
    const record = saved.find((each) => each.name === name)
    return record ? !record.isProduction : name === defaultNamespace
  }
  const marked = Array.isArray(all) ? all.filter(({ Production }) => Production) : []
  return marked.map(({ Name }) => Name).filter(isUnmarked)
}
