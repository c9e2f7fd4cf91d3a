/** Reads and changes the peerings of one namespace. */
import type {
  EstablishPeeringRequest,
  ExportedService,
  ImportedService,
  Peering,
  PeeringTokenRequest,
} from '../../../../sdk/src/index.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { isMarkedFiltered } from '../../keys.ts'
import { inNamespace } from '../../namespaces.ts'
import { printWarnings } from '../../warnings.ts'

const peeringPath = (name: string): string => `/v1/peering/${encodeURIComponent(name)}`

const partialWarning = 'Warning: this omits the services that the token may not read.'

/** Commands that print services pass `cli`, which is warned if some are left out. */
async function readRows<Row>(api: AgentApi, path: string, cli?: CliEnvironment): Promise<readonly Row[]> {
  const response = await api.send('GET', path)
  if (isMarkedFiltered(response)) cli?.printError(partialWarning)
  return api.read<Row[] | null>(response.body) ?? []
}

export function listPeerings(api: AgentApi, cli?: CliEnvironment): Promise<readonly Peering[]> {
  return readRows(api, '/v1/peerings', cli)
}

export function listExports(api: AgentApi, cli: CliEnvironment): Promise<readonly ExportedService[]> {
  return readRows(api, '/v1/exported-services', cli)
}

export function listImports(api: AgentApi, cli: CliEnvironment): Promise<readonly ImportedService[]> {
  return readRows(api, '/v1/imported-services', cli)
}

export async function findPeering(
  api: AgentApi,
  name: string,
  cli?: CliEnvironment,
): Promise<Peering | undefined> {
  const response = await api.send('GET', peeringPath(name), { accept: 404 })
  if (isMarkedFiltered(response)) cli?.printError(partialWarning)
  return response.status === 404 ? undefined : api.read(response.body)
}

export async function readPeering(api: AgentApi, name: string, cli?: CliEnvironment): Promise<Peering> {
  const found = await findPeering(api, name, cli)
  if (!found) throw new CliError(`No peering with name ${name} found${inNamespace(api)}.`)
  return found
}

/** A token for another cluster comes with `cli`, which is warned if that may not reach this one. */
export async function createToken(
  api: AgentApi,
  request: PeeringTokenRequest,
  cli?: CliEnvironment,
): Promise<string> {
  const response = await api.send('POST', '/v1/peering/token', { body: JSON.stringify(request) })
  if (cli) printWarnings(cli, response)
  return api.read<{ readonly PeeringToken: string }>(response.body).PeeringToken
}

export async function useToken(api: AgentApi, request: EstablishPeeringRequest): Promise<void> {
  await api.send('POST', '/v1/peering/establish', { body: JSON.stringify(request) })
}

export async function deletePeering(api: AgentApi, name: string): Promise<void> {
  await api.send('DELETE', peeringPath(name))
}

/** Service names ignore case. */
export const isSameName = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase()

export const hasName = (names: readonly string[] | null | undefined, name: string): boolean =>
  names?.some((each) => isSameName(each, name)) ?? false

type List = 'SharedNames' | 'ListedNames' | 'Exports'

/** Resolves with whether the list has changed. */
export function addToList(api: AgentApi, peer: string, list: List, name: string): Promise<boolean> {
  return editList(api, peer, list, (names) => (hasName(names, name) ? names : [...names, name]))
}

/** Resolves with whether the list has changed. */
export function removeFromList(api: AgentApi, peer: string, list: List, name: string): Promise<boolean> {
  return editList(api, peer, list, (names) => names.filter((each) => !isSameName(each, name)))
}

function editList(
  api: AgentApi,
  peer: string,
  list: List,
  edit: (names: readonly string[]) => readonly string[],
): Promise<boolean> {
  return compareAndSet(api, peeringPath(peer), async () => {
    const { [list]: before = [], ModifyIndex } = await readPeering(api, peer)
    const after = edit(before)
    return after.length === before.length ? undefined : { json: { [list]: after }, cas: ModifyIndex }
  })
}

const attemptsMax = 20

/**
 * A write replaces a whole list. Two pipelines that each add a name would lose one of them, so the loser
 * reads again. `plan` resolves with undefined if nothing needs to change, and then this resolves with false.
 */
export async function compareAndSet(
  api: AgentApi,
  path: string,
  plan: () => Promise<{ readonly json: object; readonly cas: number } | undefined>,
): Promise<boolean> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const write = await plan()
    if (!write) return false
    const { body } = await api.send('PUT', path, {
      query: { cas: write.cas },
      body: JSON.stringify(write.json),
    })
    if (api.read<boolean>(body)) return true
  }
  throw new CliError(`Somebody else changed ${path} during each of ${attemptsMax} attempts; try again`)
}
