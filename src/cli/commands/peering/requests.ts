/** Reads and changes the peerings of one namespace. */
import type { EstablishPeeringRequest, Peering, PeeringTokenRequest } from '../../../../sdk/src/gen/api.ts'
import { locate, type Located, type ResponseOf } from '../../../../sdk/src/transport/request.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { isMarkedFiltered } from '../../keys.ts'
import { inNamespace } from '../../namespaces.ts'
import { printWarnings } from '../../warnings.ts'

const partialWarning = 'Warning: this omits the services that the token may not read.'

/** Commands that print services pass `cli`, which is warned if some are left out. */
async function readRows<Row>(api: AgentApi, place: Located<Row[]>, cli?: CliEnvironment): Promise<Row[]> {
  const response = await api.sendTo(place)
  if (isMarkedFiltered(response)) cli?.printError(partialWarning)
  return response.json() ?? []
}

export function listPeerings(api: AgentApi, cli?: CliEnvironment): Promise<readonly Peering[]> {
  return readRows(api, locate('GET /v1/peerings'), cli)
}

export function listExports(
  api: AgentApi,
  cli: CliEnvironment,
): Promise<ResponseOf<'GET /v1/exported-services'>> {
  return readRows(api, locate('GET /v1/exported-services'), cli)
}

export function listImports(
  api: AgentApi,
  cli: CliEnvironment,
): Promise<ResponseOf<'GET /v1/imported-services'>> {
  return readRows(api, locate('GET /v1/imported-services'), cli)
}

export async function findPeering(
  api: AgentApi,
  name: string,
  cli?: CliEnvironment,
): Promise<Peering | undefined> {
  const response = await api.send('GET /v1/peering/{name}', { path: { name }, accept: 404 })
  if (isMarkedFiltered(response)) cli?.printError(partialWarning)
  return response.status === 404 ? undefined : response.json()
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
  const response = await api.send('POST /v1/peering/token', { body: request })
  if (cli) printWarnings(cli, response)
  return response.json().PeeringToken
}

export async function useToken(api: AgentApi, request: EstablishPeeringRequest): Promise<void> {
  await api.send('POST /v1/peering/establish', { body: request })
}

export async function deletePeering(api: AgentApi, name: string): Promise<void> {
  await api.send('DELETE /v1/peering/{name}', { path: { name } })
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
  return compareAndSet(api, locate('PUT /v1/peering/{name}', { path: { name: peer } }), async () => {
    const peering = await readPeering(api, peer)
    // Consul's peerings lack the lists.
    const before = peering[list] ?? []
    const after = edit(before)
    return after.length === before.length ? undefined : { json: { [list]: after }, cas: peering.ModifyIndex }
  })
}

const attemptsMax = 20

/**
 * A write replaces a whole list. Two pipelines that each add a name would lose one of them, so the loser
 * reads again. `plan` resolves with undefined if nothing needs to change, and then this resolves with false.
 */
export async function compareAndSet(
  api: AgentApi,
  place: Located<boolean>,
  plan: () => Promise<{ readonly json: object; readonly cas: number } | undefined>,
): Promise<boolean> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const write = await plan()
    if (!write) return false
    const { json } = await api.sendTo({ ...place, query: { cas: write.cas }, body: write.json })
    if (json()) return true
  }
  throw new CliError(`Somebody else changed ${place.path} during each of ${attemptsMax} attempts; try again`)
}
