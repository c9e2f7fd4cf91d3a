/** Collects everything about a Consul cluster that decides how it can be migrated. Changes nothing. */
import type { AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import type { AgentSelf } from './agent-status.ts'
import { fetchArchive, readArchive } from './archive.ts'
import type { Consul } from './consul.ts'
import { isOld, type Facts } from './findings.ts'
import { Survey } from './survey.ts'
import { loadTables } from '../../features/feature.ts'
import { features } from '../../features/features.ts'

export async function inspect(consul: Consul, ours: AgentSelf | undefined): Promise<Facts> {
  const { address, self } = await consul.find()
  const agent = consul.agentAt(address)
  const survey = await newSurvey(Date.now())
  const omissions = await readArchive(await fetchArchive(agent), (record) => survey.add(record))
  survey.end()
  return {
    consul: self,
    datacenters: await agent.call('GET /v1/catalog/datacenters'),
    members: await agent.call('GET /v1/agent/members'),
    authMethods: isOld(self) ? undefined : await authMethodsOf(agent),
    survey,
    omissions,
    ours,
  }
}

/** A survey with the tables and findings of all features. */
export async function newSurvey(nowMs: number): Promise<Survey> {
  const loaded = await Promise.all(features.flatMap(({ findings }) => (findings ? [findings()] : [])))
  return new Survey(
    { tables: await loadTables(features), findings: loaded.map(({ findings }) => findings) },
    nowMs,
  )
}

/** Undefined where there can be none: without ACLs, and in a secondary datacenter without token replication. */
async function authMethodsOf(agent: AgentApi): Promise<readonly string[] | undefined> {
  const disabled = 401
  try {
    const { status, json } = await agent.send('GET /v1/acl/auth-methods', { accept: disabled })
    if (status === disabled) return undefined
    return json().map(({ Name }) => Name)
  } catch (error) {
    // Only the servers know whether they replicate tokens, and this may be a client agent.
    if (error instanceof CliError && /token replication is required/i.test(error.message)) return undefined
    throw error
  }
}
