/** Each namespace that an agent uses has a folder `namespaces/NAME`, laid out like the data directory itself. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { defaultNamespace, namespaceFault } from '../../domain/namespace.ts'
import type { AgentConfig } from '../../config/config.ts'

type Place = Pick<AgentConfig, 'dataDir'>

/** Undefined if the agent saves nothing. */
export function pathIn({ dataDir }: Place, ...names: readonly string[]): string | undefined {
  return dataDir === undefined ? undefined : join(dataDir, 'namespaces', ...names)
}

export const configIn = (config: AgentConfig, namespace: string): AgentConfig => ({
  ...config,
  dataDir: pathIn(config, namespace),
})

export const isOtherNamespace = (name: string): boolean =>
  name !== defaultNamespace && namespaceFault(name) === undefined

/** The namespaces that have a folder, with this entry in it. */
export function savedNamespaces(config: Place, entry = ''): readonly string[] {
  const folder = pathIn(config)
  if (folder === undefined || !existsSync(folder)) return []
  return readdirSync(folder).filter((name) => isOtherNamespace(name) && existsSync(join(folder, name, entry)))
}
