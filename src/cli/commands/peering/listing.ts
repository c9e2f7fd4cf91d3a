/** `-listed`, for `services share` and `peering use`. */
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { inNamespace } from '../../namespaces.ts'
import { addToList, removeFromList } from './requests.ts'

export const listedFlag = {
  listed: {
    kind: 'boolean',
    help: 'Also show it in the lists of services and checks, for Traefik and Prometheus; -listed=false ends that',
  },
} as const

interface Listing {
  /** Our name for the peering. */
  readonly peer: string
  readonly service: string
  /** What users call the other side. */
  readonly source: string
  /** Undefined leaves it as it is. */
  readonly isListed: boolean | undefined
}

export function expectNoListing({
  listed,
  remove,
}: {
  readonly listed?: boolean
  readonly remove?: boolean
}): void {
  if (remove && listed === false)
    throw new CliError(
      '-remove ends the whole share; to end only the listing, use -listed=false without -remove',
    )
}

/** The name must be shared already. */
export async function setListing(api: AgentApi, cli: CliEnvironment, listing: Listing): Promise<void> {
  const { peer, service, source, isListed } = listing
  if (isListed === undefined) return
  if (!isListed) {
    await removeFromList(api, peer, 'ListedNames', service)
    return cli.print(`${service} is not listed${inNamespace(api)}\n`)
  }
  try {
    await addToList(api, peer, 'ListedNames', service)
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    throw new CliError(
      `${error.message}\n${service} is shared, but not listed.`,
      error.exitCode,
      error.errorCode,
    )
  }
  cli.print(
    `${service} is listed${inNamespace(api)}: proxies there obey the tags that ${source} sets, and Prometheus scrapes its instances\n`,
  )
}
