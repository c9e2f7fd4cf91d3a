/** Every namespace with deployments exports all its services to one more, which has none of its own. */
import { eventually } from '../../test/support/eventually.ts'
import type { BenchAgent } from '../clusters.ts'
import { ask, askJson } from './requests.ts'

export const importer = 'staging'

/** What the importer calls a namespace. */
export const peerOf = (namespace: string): string => `from-${namespace}`

export async function peerWithImporter(agent: BenchAgent, namespace: string): Promise<void> {
  const { PeeringToken } = await askJson<{ PeeringToken: string }>(
    agent,
    `POST /ns/${namespace}/v1/peering/token`,
    { body: { PeerName: importer } },
  )
  await ask(agent, `PUT /ns/${namespace}/v1/peering/${importer}`, { body: { Exports: ['*'] } })
  await ask(agent, `POST /ns/${importer}/v1/peering/establish`, {
    body: { PeerName: peerOf(namespace), PeeringToken },
  })
}

/** Adds a shared name to the importer's peering, or removes it. Other deployments change the same list. */
export async function setShared(
  agent: BenchAgent,
  namespace: string,
  service: string,
  isShared: boolean,
): Promise<void> {
  const path = `/ns/${importer}/v1/peering/${peerOf(namespace)}`
  for (let isStored = false; !isStored;) {
    const before = await askJson<{ SharedNames?: string[]; ModifyIndex: number }>(agent, `GET ${path}`)
    const others = (before.SharedNames ?? []).filter((name) => name !== service)
    const body = { SharedNames: isShared ? [...others, service] : others }
    isStored = await askJson<boolean>(agent, `PUT ${path}?cas=${before.ModifyIndex}`, { body })
  }
}

/** Throws unless the importer finds an instance. Without a `peer` in the query, the name must be a shared one. */
export async function findImport(agent: BenchAgent, service: string, query = ''): Promise<true> {
  const rows = await askJson<unknown[]>(agent, `GET /ns/${importer}/v1/health/service/${service}?${query}`)
  if (rows.length === 0) throw new Error(`${importer} has no instance of ${service}`)
  return true
}

export async function untilImported(agent: BenchAgent, namespace: string, service: string): Promise<void> {
  await eventually(`${service} is imported`, () => findImport(agent, service, `peer=${peerOf(namespace)}`))
}
