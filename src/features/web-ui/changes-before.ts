/** The changes that may have started incidents, however many others came before or after them. */
import { noteAllBelow, noteInstances } from '../../access/read-scopes.ts'
import { ownerOf, type Call } from '../../api/call.ts'
import { QueryString } from '../../api/query-string.ts'
import { readOptions, refuseForeign } from '../../api/reading/read-options.ts'
import { freshness, type RegistryContext } from '../../api/reading/registry-context.ts'
import type { Visibility } from '../../api/reading/visibility.ts'
import { jsonReply } from '../../api/replies.ts'
import { badRequest } from '../../base/failure.ts'
import { fairSemaphore, filterInSteps, runSteps, type Steps } from '../../base/steps.ts'
import type { ApiReply } from '../../ports/request.ts'
import { visibleAmong } from '../history/handlers.ts'
import { entryJson } from '../history/json.ts'
import { pointInTime } from '../history/parameters.ts'
import type { Entry } from '../history/records.ts'
import { historyEntries, trafficChanges } from '../history/tables.ts'
import { visibleChanges } from '../history/traffic/handlers.ts'
import { trafficChangeJson } from '../history/traffic/record.ts'
import { editJson, shownEdit } from './key-edits.ts'

const lookBackSeconds = 900
const valuesMax = 100
/** For each time and name. The page skips locks and automatic deletions, so one would not do. */
const changesEach = 8

interface Wanted {
  /** In seconds since 1970. */
  readonly times: readonly number[]
  readonly names: ReadonlySet<string>
}

/** What a row says, or undefined if the caller may not see it. */
type Describe<Row> = (row: Row) => { time: number; names: readonly string[]; json: () => object } | undefined

function wantedIn(query: QueryString): Wanted {
  const [times, names] = [query.all('at'), query.all('name')]
  if (Math.max(times.length, names.length) > valuesMax)
    throw badRequest(
      `${times.length} times and ${names.length} names are too many; use at most ${valuesMax} of each`,
    )
  const now = Date.now() / 1_000
  return {
    times: times.flatMap((text) => pointInTime(new QueryString(['at', text]), 'at', now) ?? []),
    names: new Set(names),
  }
}

/** For each time: the last few rows before it, and the last few that have each name. */
function* lastBefore<Row>(
  newestFirst: Iterable<Row>,
  describe: Describe<Row>,
  wanted: Wanted,
): Steps<object[]> {
  const counts = new Map<string, number>()
  const found: object[] = []
  for (const row of newestFirst) {
    yield
    const { time = 0, names = [], json } = describe(row) ?? {}
    const times = wanted.times.filter((each) => time <= each && time >= each - lookBackSeconds)
    if (!json || times.length === 0) continue
    const slots = ['', ...new Set(names.filter((name) => wanted.names.has(name)))]
      .flatMap((name) => times.map((each) => `${each} ${name}`))
      .filter((slot) => (counts.get(slot) ?? 0) < changesEach)
    for (const slot of slots) counts.set(slot, (counts.get(slot) ?? 0) + 1)
    if (slots.length > 0) found.push(json())
  }
  return found
}

/** Unlike a crash, somebody made it. */
const isDeployment = ({ kind, cause }: Entry): boolean =>
  kind === 'registration' || (kind === 'deregistration' && !cause)

const inTurn = fairSemaphore()

/** It never blocks, because the past does not change. */
export async function listChangesBefore(context: RegistryContext, call: Call): Promise<ApiReply> {
  const [{ registry }, { rights }] = [context, call]
  const { mode, headers } = readOptions(call, context)
  const wanted = wantedIn(call.query)
  refuseForeign(call.request, registry.datacenter)
  await registry.readBarrier(mode)
  if (rights.areOutdated) await rights.renew()
  noteAllBelow(rights.authorizer, 'key', '')
  noteInstances(rights.authorizer)
  const changes = await inTurn(ownerOf(call), () => changesBefore(context, call, wanted))
  return jsonReply(changes, 200, { ...freshness(registry, registry.state.applied), ...headers })
}

async function changesBefore({ registry: { state } }: RegistryContext, { rights }: Call, wanted: Wanted) {
  const viewer = rights.authorizer
  const newestFirst = async <Row>(all: readonly Row[], visible: Visibility<readonly Row[]>) =>
    (!viewer || visible.isOpenTo(viewer) ? all : await visible.partFor(all, viewer)).toReversed()
  const entries = await filterInSteps(state.store(historyEntries).current().after(0), isDeployment)
  const health = lastBefore(
    await newestFirst(entries, visibleAmong(isDeployment)),
    (entry) => ({ time: entry.time, names: [entry.serviceName], json: () => entryJson(entry) }),
    wanted,
  )
  const traffic = lastBefore(
    await newestFirst(state.store(trafficChanges).current().copy(), visibleChanges),
    (each) => ({
      time: each.time,
      names: [each.name, each.source, each.node],
      json: () => trafficChangeJson(each),
    }),
    wanted,
  )
  const keys = lastBefore(
    state.kvEdits().run().value,
    (each) => {
      const edit = shownEdit(each, rights, viewer)
      const names = [...each.key.split('/'), ...each.key.split(/[/.,]/)]
      return edit && { time: edit.writtenAt, names, json: () => editJson(edit) }
    },
    wanted,
  )
  return { Health: await runSteps(health), Traffic: await runSteps(traffic), Keys: await runSteps(keys) }
}
