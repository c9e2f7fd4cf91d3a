/** Whether gossip, the catalog and Raft have all learned of the same agents. Each of them learns at its own time. */
import type { AgentProcess } from './agent-process.ts'

interface Member {
  readonly Name: string
  readonly Addr: string
  readonly Status: number
  readonly Tags: { readonly role: string; readonly format?: string }
}

interface Check {
  readonly Node: string
  readonly CheckID: string
}

interface Self {
  readonly Stats: { readonly raft?: { readonly format_level?: string } }
}

const alive = 1

/** Throws, and says what is missing, unless `viewer` knows all `agents` in every way. */
export async function expectAgreement(viewer: AgentProcess, agents: readonly AgentProcess[]): Promise<void> {
  const expectAll = (what: string, wanted: readonly string[], seen: readonly string[]): void => {
    const missing = wanted.filter((each) => !seen.includes(each))
    if (missing.length > 0) throw new Error(`${viewer.name} lacks ${missing.join(', ')} among its ${what}`)
  }
  const names = agents.map(({ name }) => name)
  const members = (await viewer.get<Member[]>('/v1/agent/members')).filter(({ Status }) => Status === alive)
  expectAll(
    'members',
    names,
    members.map(({ Name }) => Name),
  )

  const checks = await viewer.get<Check[]>('/v1/health/state/passing')
  const nodes = checks.filter(({ CheckID }) => CheckID === 'serfHealth').map(({ Node }) => Node)
  expectAll('healthy nodes', names, nodes)

  const servers = members.filter(({ Name, Tags }) => Tags.role === 'consul' && names.includes(Name))
  const addresses = servers.map(({ Addr }) => `${Addr}:8300`)
  expectAll('voters', addresses, await viewer.get<string[]>('/v1/status/peers'))

  const level = Number((await viewer.get<Self>('/v1/agent/self')).Stats.raft?.format_level ?? Infinity)
  const shared = Math.min(...servers.map(({ Tags }) => Number(Tags.format ?? 1)))
  if (level < shared) throw new Error(`${viewer.name} has format level ${level}, not yet ${shared}`)
}
