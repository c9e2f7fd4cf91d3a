/** For `record.ts`: two peered clusters, a service that two namespaces share, and a host that uses a shared name. */
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { tryLock } from '../support/port-lock.ts'
import { untilSaved } from './record-local-files.ts'

/** A dialer stores the address of its acceptor, so the link only resumes at the recorded addresses. */
const net = '127.0.46'
export const peeredAgents = {
  acceptor: { host: `${net}.1`, flags: ['-server', '-bootstrap-expect=1', '-datacenter=far'] },
  dialer: { host: `${net}.2`, flags: ['-server', '-bootstrap-expect=1'] },
} as const
export const importingHost = `${net}.3`

/** Waits until no other run uses those addresses. Resolves with a function that frees them. */
export const claimPeeredNet = (): Promise<() => void> =>
  eventually(`${net}.0/24 is free`, () => tryLock(`${net}.254`, 8299), Infinity)

export interface Peered {
  readonly acceptor: AgentProcess
  readonly dialer: AgentProcess
}

/** Each way that an instance travels: from an agent's namespace to the name and query under which another finds it. */
export const routesOf = ({ acceptor, dialer }: Peered) =>
  [
    { from: acceptor, source: 'default', name: 'db', to: dialer, target: 'default', query: 'peer=east' },
    { from: acceptor, source: 'default', name: 'mail', to: dialer, target: 'default', query: '' },
    { from: dialer, source: 'default', name: 'web', to: acceptor, target: 'default', query: 'peer=west' },
    { from: acceptor, source: 'prod', name: 'vault', to: acceptor, target: 'beta', query: '' },
  ] as const

type Route = ReturnType<typeof routesOf>[number]

const pathOf = ({ target, name, query }: Route): string => `/ns/${target}/v1/health/service/${name}?${query}`

export function register({ from, source, name }: Route, number: number, Status = 'passing'): Promise<string> {
  const ID = `${name}-${number}`
  return from.put(`/ns/${source}/v1/catalog/register`, {
    Node: `outside-${number}`,
    Address: `10.0.0.${number}`,
    NodeMeta: { zone: 'süd' },
    Service: { ID, Service: name, Port: 80, Tags: ['v1'], Meta: { team: 'shop' } },
    Check: { CheckID: ID, Name: 'up', ServiceID: ID, Status },
  })
}

/** Waits until the importer has exactly these passing instances. */
export function untilImported(route: Route, numbers: readonly number[]): Promise<unknown> {
  const expected = numbers.map((number) => `${route.name}-${number}`).join()
  return eventually(`${pathOf(route)} has ${expected}`, async () => {
    const rows = await route.to.get<{ Service: { ID: string } }[]>(`${pathOf(route)}&passing`)
    const ids = rows.map(({ Service }) => Service.ID)
    return ids.toSorted().join() === expected
  })
}

/** Runs the command of the agent's own release. */
async function command({ host, program }: AgentProcess, line: string): Promise<string> {
  const { code, stdout, stderr } = await run([...line.split(' '), `-http-addr=${host}:8500`], {}, program)
  if (code !== 0) throw new Error(`${line}: ${stderr}`)
  return stdout.trim()
}

/** Resolves with a peering token that nobody has used. */
export async function writePeerings(peered: Peered): Promise<string> {
  const { acceptor, dialer } = peered
  const routes = routesOf(peered)
  await eventually('it has namespaces', () => acceptor.put('/v1/namespace', { Name: 'beta' }))
  await eventually('it marks one', () => acceptor.put('/v1/namespace', { Name: 'prod', Production: true }))
  await eventually('it has peerings', () => dialer.get('/v1/peerings'))
  for (const route of routes) for (const number of [1, 2, 3]) await register(route, number)

  const token = await command(acceptor, 'peering generate-token -name=west -meta=team=shop')
  await command(dialer, `peering establish -name=east -peering-token=${token}`)
  // One export is in the config entry, and the others are in the lists of the peerings.
  await command(acceptor, 'services export -name=mail -consumer-peers=west')
  await acceptor.put('/v1/peering/west', { Exports: ['db'] })
  await dialer.put('/v1/peering/east', { Exports: ['*'] })
  await command(dialer, 'peering use -name=east -service=mail')
  await command(acceptor, 'services share -name=vault -from=prod -to=beta')
  const body = JSON.stringify({ Name: 'far-db', Service: { Service: 'db', Peer: 'east' } })
  await dialer.api.request('POST', '/v1/query', { body })
  for (const route of routes) await untilImported(route, [1, 2, 3])

  // Both servers take a snapshot, so that peerings and imports are in one as well as in the log after it.
  for (const server of [acceptor, dialer])
    for (let at = 0; at < 40; at++) await server.put('/v1/kv/large', 'v'.repeat(511 * 1024))
  for (const route of routes) {
    const { from, source, name } = route
    await from.put(`/ns/${source}/v1/catalog/deregister`, { Node: 'outside-3', ServiceID: `${name}-3` })
    await register(route, 2, 'critical')
    await untilImported(route, [1])
  }
  return command(acceptor, 'peering generate-token -name=spare')
}

/** The state of a link and its indexes change when a server starts, and a restore drops what identifies the peer. */
const lastingFields = ['ID', 'Name', 'Meta', 'Exports', 'SharedNames', 'ListedNames']

/** What a server must still answer without a link, and after a restore. */
export async function peeredAnswers(peered: Peered, server: AgentProcess): Promise<object> {
  const isAcceptor = server === peered.acceptor
  const targets = [
    ...routesOf(peered).flatMap((route) => (route.to === server ? [pathOf(route)] : [])),
    ...(isAcceptor
      ? ['/v1/catalog/services?peer=west', '/v1/config/exported-services/default']
      : ['/v1/catalog/services?peer=east', '/v1/query', '/v1/query/far-db/execute']),
  ]
  const answers: Record<string, unknown> = {}
  for (const target of targets) answers[target] = await server.get(target)
  for (const namespace of isAcceptor ? ['default', 'prod', 'beta'] : ['default']) {
    const target = `/ns/${namespace}/v1/peerings`
    answers[target] = (await server.get<object[]>(target)).map((peering) =>
      Object.fromEntries(Object.entries(peering).filter(([field]) => lastingFields.includes(field))),
    )
  }
  return answers
}

/** What a client agent of the dialer must still answer without servers. */
export async function sharedNameAnswers(client: AgentProcess): Promise<object> {
  const target = '/v1/health/service/mail?stale'
  const answer = await eventually('it finds a server', () => client.get(target))
  await untilSaved(client, 'cache.jsonl', '"service:mail"')
  return { [target]: answer }
}
