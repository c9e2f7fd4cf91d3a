/** The dialogs that change and delete an intention. */
import type { Intention } from '../../sdk/src/gen/api.ts'
import { fetchApi, reasonOf } from '../data/client.ts'
import { request } from '../data/request.ts'
import type { Action } from '../parts/actions.tsx'
import { command, otherDatacenter } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { queryName, type Ends } from './decision.ts'
import { CallEnds, CommandBlock } from './wording.tsx'
import { write } from './writes.tsx'

export const queryOf = ({ SourceName, DestinationName }: Ends): { source: string; destination: string } => ({
  source: queryName(SourceName),
  destination: queryName(DestinationName),
})

export function intentionCommand(verb: string, ends: Ends, ...flags: readonly string[]): string {
  const names = [ends.SourceName, ends.DestinationName].map(queryName)
  const there = otherDatacenter() ? [`-datacenter=${otherDatacenter()}`] : []
  const end = names.some((name) => name.startsWith('-')) ? ['--'] : []
  return command(`intention ${verb}`, ...there, ...flags, ...end, ...names)
}

/** Reads the intention from the leader. The API has no check-and-set for a single intention. */
export async function readIntention(ends: Ends): Promise<Intention | undefined> {
  const read = request('GET /v1/connect/intentions/exact', { query: queryOf(ends) })
  const response = await fetchApi(read).catch(() => {
    throw new Error(say('noResponse'))
  })
  if (response.ok) return response.json()
  if (response.status === 404) return undefined
  throw new Error(say('changeRejected', { reason: reasonOf(response, await response.text()) }))
}

export const putIntention = (
  body: Ends & Pick<Intention, 'Action' | 'Permissions' | 'Description'>,
): Promise<boolean> => write(request('PUT /v1/connect/intentions/exact', { query: queryOf(body), body }))

/** The intention's effect, for comparisons. */
export const effectOf = (intention: Intention | undefined): string =>
  JSON.stringify([intention?.Action, intention?.Permissions])

/** Rejects if the intention's effect has changed since the user saw it. */
async function unchanged(seen: Intention): Promise<Intention> {
  const now = await readIntention(seen)
  if (!now || effectOf(now) !== effectOf(seen)) throw new Error(say('intentionChanged'))
  return now
}

/** From allow to deny, or back. */
export function reversal(intention: Intention): Action {
  const action = intention.Action === 'allow' ? 'deny' : 'allow'
  return {
    title: say(action === 'allow' ? 'allowCalls' : 'denyCalls'),
    isReplicated: true,
    about: (
      <>
        <CallEnds ends={intention} />
        {say('changeApplies')}
        <CommandBlock line={intentionCommand('create', intention, '-replace', `-${action}`)} />
      </>
    ),
    name: say(action),
    async run() {
      const { ID: id, SourceName, DestinationName, Description = '', Meta } = await unchanged(intention)
      const body = {
        SourceName,
        DestinationName,
        Action: action,
        Description,
        ...(Meta && { Meta }),
      } as const
      // Writing it by source and destination would drop its ID and metadata.
      await (id
        ? write(request('PUT /v1/connect/intentions/{id}', { path: { id }, body }))
        : putIntention(body))
    },
  }
}

export function deletion(intention: Intention): Action {
  return {
    title: say('deleteIntention'),
    warning: say('cannotBeUndone'),
    isReplicated: true,
    about: (
      <>
        <CallEnds ends={intention} />
        {say('deletionApplies')}
        <CommandBlock line={intentionCommand('delete', intention)} />
      </>
    ),
    name: say('delete'),
    run: async () =>
      write(request('DELETE /v1/connect/intentions/exact', { query: queryOf(await unchanged(intention)) })),
  }
}
