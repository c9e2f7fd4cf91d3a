/** What must be true of a cluster in which nothing has happened for a while. */
import { externalNode } from '../cluster/config.ts'
import type { Host } from '../cluster/host.ts'
import { describeReply, jsonOf } from '../cluster/http.ts'
import { isNeighbour } from '../cluster/neighbour.ts'
import type { Run } from '../run.ts'
import { reportedFor } from '../users/conditions.ts'

/** They wait for an operator, or stay for an hour on purpose. */
const lastingConditions = ['notifications-skipped', 'diverged-files', 'damaged-files']
/** An agent backs off for up to a minute before it asks for another leaf. */
const leafConditions = ['mesh-leaf-not-valid', 'mesh-leaf-expiring']
const alive = 1

/** This condition ends only when the stream has lasted a minute. */
const isRecovering = (code: string, message: string): boolean =>
  code === 'peering-down' && message.includes('is connected')

/** The first difference. */
export async function differenceIn(run: Run): Promise<string | undefined> {
  const { cluster } = run
  for (const host of cluster.hosts) {
    const difference =
      (await inMembers(run, host)) ??
      (await inNodes(run, host)) ??
      (await inWrites(run, host)) ??
      (await inTokens(run, host)) ??
      (await inConditions(run, host))
    if (difference) return `at ${host.name}, ${difference}`
  }
  const ofPeers = run.settings.isPeered && (await run.peers.difference())
  if (ofPeers) return ofPeers
  if (await cluster.isHealthy()) return undefined
  const members = (await cluster.raftServers())?.map(
    ({ Address, Voter }) => `${Address}${Voter ? '' : ' without a vote'}`,
  )
  return `autopilot does not have exactly ${cluster.servers.map(({ name }) => name).join(', ')} as healthy voters; Raft has ${members?.join(', ')}`
}

function compare(
  what: string,
  actual: string[] | undefined,
  { cluster }: Run,
  { datacenter }: Host,
): string | undefined {
  const expected = cluster.hosts
    .filter((host) => host.datacenter === datacenter)
    .map(({ name, address }) => `${name} ${address}`)
  const [missing, extra] = [
    expected.filter((row) => !actual?.includes(row)),
    actual?.filter((row) => !expected.includes(row)) ?? [],
  ]
  if (missing.length > 0) return `the ${what} lack ${missing.join(', ')}`
  return extra.length > 0 ? `the ${what} still have ${extra.join(', ')}` : undefined
}

async function inMembers(run: Run, host: Host): Promise<string | undefined> {
  type Member = { Name: string; Addr: string; Status: number }
  const reply = await host.ask('GET /v1/agent/members')
  if (reply.status !== 200) return `the list of members gets ${describeReply(reply)}`
  const members = (JSON.parse(reply.body.toString()) as Member[]).filter(
    ({ Name, Status }) => Status === alive && !isNeighbour(Name),
  )
  return compare(
    'alive members',
    members.map(({ Name, Addr }) => `${Name} ${Addr}`),
    run,
    host,
  )
}

async function inNodes(run: Run, host: Host): Promise<string | undefined> {
  const reply = await host.ask('GET /v1/internal/ui/nodes')
  if (reply.status !== 200) return `a default read gets ${describeReply(reply)}`
  type Node = { Node: string; Address: string; Checks: { CheckID: string; Status: string }[] }
  const agentless = [externalNode.Node, ...run.database.members.map(({ address }) => address)]
  const nodes = jsonOf<Node[]>(reply).filter(({ Node }) => !agentless.includes(Node))
  const unchecked = nodes.find(({ Checks }) => !Checks.some(({ CheckID }) => CheckID === 'serfHealth'))
  if (unchecked) return `the node ${unchecked.Node} has no serfHealth`
  const healthy = nodes.filter(({ Checks }) =>
    Checks.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'passing'),
  )
  return compare(
    'healthy nodes',
    healthy.map(({ Node, Address }) => `${Node} ${Address}`),
    run,
    host,
  )
}

async function inWrites({ cluster }: Run, host: Host): Promise<string | undefined> {
  for (const datacenter of cluster.west ? ['east', 'west'] : ['east']) {
    const reply = await host.ask(`PUT /v1/kv/probe?dc=${datacenter}`)
    if (reply.status !== 200) return `a write to ${datacenter} gets ${describeReply(reply)}`
  }
  return undefined
}

async function inTokens({ settings }: Run, host: Host): Promise<string | undefined> {
  if (!settings.hasAccessControl || host.datacenter === 'east') return undefined
  const listIn = async (datacenter: string): Promise<string[]> =>
    (await host.get<{ AccessorID: string }[]>(`/v1/acl/tokens?dc=${datacenter}`))?.map(
      ({ AccessorID }) => AccessorID,
    ) ?? []
  const [original, copy] = [new Set(await listIn('east')), new Set(await listIn('west'))]
  if (original.size === 0) return 'the tokens of east cannot be listed'
  const different = [...original, ...copy].find((id) => original.has(id) !== copy.has(id))
  return different && `only ${original.has(different) ? 'east' : 'west'} has the token ${different}`
}

async function inConditions(run: Run, host: Host): Promise<string | undefined> {
  const lasting = [
    ...lastingConditions,
    ...(run.hasHappened('reuse-address') ? ['two-clusters', 'agents-waiting'] : []),
  ]
  // Client agents follow the rebuilt servers, and report that for an hour.
  const reportable = [...leafConditions, ...(run.hasHappened('rebuild') ? ['cluster-changed'] : [])]
  const [remaining] = Object.entries((await host.conditions()) ?? {}).filter(
    ([code, message]) =>
      !lasting.includes(code) && !reportable.includes(code) && !isRecovering(code, message),
  )
  if (remaining) return `the condition ${remaining[0]} remains: ${remaining[1].slice(0, 200)}`
  const codes = host.isServer ? [] : await reportedFor(host)
  const reported = codes?.find((code) => !reportable.includes(code))
  return reported && `the condition ${reported} has ended, but the leader still has it`
}
