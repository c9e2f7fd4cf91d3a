/**
 * The variables of Consul's container images that hold security settings. The agent reads them itself, because an
 * entrypoint does not see what a command such as `sh -c` starts.
 */
import { resolve } from 'node:path'
import type { Choices } from './choices.ts'
import { takeText } from './config-files.ts'

export type Variables = Readonly<Record<string, string | undefined>>

/** How many of the files come before `CONSUL_LOCAL_CONFIG`. Consul's image writes it into its folder, so later files win. */
export function filesBeforeLocalConfig(files: readonly string[], variables: Variables): number {
  const folder = resolve(variables['CONSUL_CONFIG_DIR'] || '/consul/config')
  // The entrypoint names the folder, and the command often does so again.
  return files.findLastIndex((file) => resolve(file) === folder) + 1
}

export function takeLocalConfig(variables: Variables, choices: Choices): void {
  const text = variables['CONSUL_LOCAL_CONFIG']
  if (text) takeText(text, { choices, name: 'CONSUL_LOCAL_CONFIG', format: 'hcl' })
}

/** For an agent without a gossip key. These variables are Bitnami's, and the chart sets the last to require a key. */
export function missingKeyProblems(variables: Variables): readonly string[] {
  const ignored = ['CONSUL_GOSSIP_ENCRYPTION_KEY', 'CONSUL_GOSSIP_ENCRYPTION_KEY_FILE'].find(
    (name) => variables[name],
  )
  if (ignored)
    return [
      `${ignored} is not read, so anybody could join this agent; pass the key as -encrypt, or remove the variable`,
    ]
  if (!/^(?:yes|true|1)$/i.test(variables['CONSUL_GOSSIP_ENCRYPTION'] ?? '')) return []
  return [
    'CONSUL_GOSSIP_ENCRYPTION requires a gossip key, but the configuration has none; set encrypt, or with the Helm chart secrets.gossipKey',
  ]
}
