/** A backup from before a namespace was marked as production removes that protection. */
import { defaultNamespace } from '../../domain/namespace.ts'
import type { AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'

interface Saved {
  readonly name: string
  readonly isProduction?: boolean
}

interface Listed {
  readonly Name: string
  readonly Production?: boolean
}

/** The namespaces that a restore of `saved` keeps, but without their mark. `api` is in `default`. */
export async function marksLostBy(saved: readonly Saved[], api: AgentApi): Promise<string[]> {
  const all = await api
    .observe<readonly Listed[]>('/v1/namespaces', { stale: true })
    .catch((error: unknown) => {
      // Consul lacks the endpoint, and a cluster that cannot list its namespaces must still be restorable.
      if (error instanceof CliError) return []
      throw error
    })
  const isUnmarked = (name: string): boolean => {
    const record = saved.find((each) => each.name === name)
    return record ? !record.isProduction : name === defaultNamespace
  }
  const marked = Array.isArray(all) ? all.filter(({ Production }: Listed) => Production) : []
  return marked.map(({ Name }: Listed) => Name).filter(isUnmarked)
}
