/** Which namespace each deployment uses. */
import type { BenchAgent } from '../clusters.ts'
import { importer, peerWithImporter } from './peering.ts'
import { ask } from './requests.ts'

/** A policy for the tokens of services, whose identities cover only `default`. */
export const readEverywhere = 'read-everywhere'
const permanent = 'dev'

let deployments = 0

/**
 * Of eight deployments, four use `default`, three share a permanent namespace, and one gets a namespace of its own name.
 * A random choice would vary the number of namespaces, and with it the memory that the verdict compares.
 */
export function nextNamespace(own: string): string | undefined {
  const turn = deployments++ % 8
  if (turn % 2 === 0) return undefined
  return turn === 1 ? own : permanent
}

export async function createNamespace(agent: BenchAgent, Name: string): Promise<void> {
  await ask(agent, 'PUT /v1/namespace', { body: { Name } })
}

export async function prepareNamespaces(agent: BenchAgent): Promise<true> {
  for (const name of [permanent, importer]) await createNamespace(agent, name)
  for (const name of ['default', permanent]) await peerWithImporter(agent, name)
  const Rules =
    'namespace_prefix "" { service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } }'
  await ask(agent, 'PUT /v1/acl/policy', { body: { Name: readEverywhere, Rules } })
  return true
}
