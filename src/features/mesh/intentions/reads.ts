/** Lists, matches and checks intentions. */
import { ownerOf, type Call } from '../../../api/call.ts'
import type { Fields } from '../../../api/filter/fields.ts'
import { filterOf } from '../../../api/filter/filter.ts'
import { joined } from '../../../api/reading/narrowing.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll, type Visibility } from '../../../api/reading/visibility.ts'
import { errorReply } from '../../../api/replies.ts'
import { failure } from '../../../base/failure.ts'
import { isUuid } from '../../../domain/uuid.ts'
import { fairSemaphore, forEachInSteps } from '../../../base/steps.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { Authorizer, Permission } from '../../../ports/access.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { gatewayLinks } from '../catalog/queries.ts'
import { trustDomainQuery } from '../chain/trust-domain.ts'
import type { Entries } from '../entries/entry.ts'
import type { IntentionSource, ServiceIntentions } from '../entries/kinds/service-intentions.ts'
import { entriesOf, entryListQuery, selectEntries } from '../entries/table.ts'
import { decideConnection } from './decision.ts'
import { byPrecedence, defaultPolicyHeader, intention, wildcard, type Intention } from './intention.ts'
import { connectionIn, localName, parameter, parseName, refusal } from './parameters.ts'
import { trustDomainHeader } from './routes.ts'
import {
  entriesGuarding,
  entriesNaming,
  findById,
  findByNames,
  intentionOf,
  intentionsOf,
  type Stored,
} from './sources.ts'

/** The maximum number of names in one request to `/match`. */
const namesMax = 1_000

const text = { kind: 'text' } as const
const selectors: Fields = {
  ...Object.fromEntries(
    `ID Description SourceNS SourceName DestinationNS DestinationName SourcePartition DestinationPartition SourcePeer
    SourceSamenessGroup SourceType Action`
      .split(/\s+/)
      .map((name) => [name, text]),
  ),
  Meta: { kind: 'dictionary', each: text },
  Precedence: { kind: 'number' },
}

const readOf = (name: string): Permission => ({ resource: 'intention', access: 'read', name })

/** An intention is visible to both its source and its destination. */
function isShownToSource({ name, peer }: IntentionSource, authorizer: Authorizer | undefined): boolean {
  return !peer && (authorizer?.allows('intention', 'read', name) ?? true)
}

const visibleSources: Visibility<readonly ServiceIntentions[]> = {
  isOpenTo: (authorizer) => authorizer.allowsAllBelow('intention', 'read', ''),
  async partFor(all, authorizer) {
    const shown: ServiceIntentions[] = []
    await forEachInSteps(all, (entry) => {
      const sources = authorizer.allows('intention', 'read', entry.name)
        ? entry.sources
        : entry.sources.filter((source) => isShownToSource(source, authorizer))
      shown.push(sources.length === entry.sources.length ? entry : { ...entry, sources })
    })
    return shown.every((entry, at) => entry === all[at]) ? all : shown
  },
}

const inTurn = fairSemaphore()

export function listIntentions(context: RegistryContext, call: Call): Promise<ApiReply> {
  const filter = filterOf(call.query, selectors)
  return read(context, call, {
    query: entryListQuery(context.registry.state, 'service-intentions'),
    form: `intentions ${filter.form}`,
    visible: visibleSources,
    encode: (entries) =>
      inTurn(ownerOf(call), async () => {
        const rows: Intention[] = []
        await forEachInSteps(entries, (entry) => {
          for (const source of entry.sources) rows.push(intentionOf({ entry, source }))
        })
        return encodeRows(rows.toSorted(byPrecedence), (row) => {
          const json = intention.toJson(row)
          return filter.keep(json) ? JSON.stringify(json) : undefined
        })
      }),
  })
}

/** Lists the intentions that protect the services behind a gateway. */
export function listForGateway(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state } = context.registry
  const both = [gatewayLinks(state, call.rest), entryListQuery(state, 'service-intentions')] as const
  return read(context, call, {
    query: joined('intentions', both, ([links]) => [
      ...new Set(links.flatMap(({ service }) => entriesGuarding(entriesOf(state), service))),
    ]),
    form: '',
    visible: visibleSources,
    encode: (entries) => encodeRows(intentionsOf(entries), (row) => JSON.stringify(intention.toJson(row))),
  })
}

export function matchIntentions(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query, rights } = call
  const by = parameter(query, 'by')
  if (by !== 'source' && by !== 'destination')
    throw refusal("'by' parameter must be one of 'source' or 'destination'")
  const given = [...new Set(query.all('name'))]
  if (given.length === 0) throw refusal("required query parameter 'name' not set")
  if (given.length > namesMax)
    throw refusal(`${given.length} names are given; request at most ${namesMax} at a time`)
  const names = given.map((name) => localName('name', name))
  const { state } = context.registry
  const find = by === 'source' ? entriesNaming : entriesGuarding
  const listOf = (entries: readonly ServiceIntentions[], name: string): unknown => {
    const isFrom = (source: IntentionSource): boolean =>
      !source.peer && (source.name === name || source.name === wildcard)
    const found = intentionsOf(entries, by === 'source' ? isFrom : undefined)
    return found.length > 0 ? found.map(intention.toJson) : null
  }
  const matches = selectEntries(state, `match ${by} ${JSON.stringify(given)}`, (entries) =>
    names.map((name) => find(entries, name)),
  )
  return read(context, call, {
    query: joined('', [matches, trustDomainQuery(state)], (both) => both),
    form: context.defaultPolicy,
    cacheable: true,
    visible: visibleToAll,
    permission: () =>
      readOf(names.find((name) => !rights.allows('intention', 'read', name)) ?? (names[0] as string)),
    headers: ([, domain = '']) => ({
      [defaultPolicyHeader]: context.defaultPolicy,
      [trustDomainHeader]: domain,
    }),
    encode: ([found]) =>
      encodeJson(
        Object.fromEntries(given.map((key, at) => [key, listOf(found[at] ?? [], names[at] as string)])),
      ),
  })
}

/** `?default-policy` carries the setting of the agent that received the request. */
export function checkIntention(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query } = call
  const connection = connectionIn(query)
  const sourceType = query.first('source-type') || 'consul'
  if (sourceType !== 'consul')
    throw refusal(`unsupported SourceType: ${JSON.stringify(sourceType)}; leave it out`)
  const policy = (query.first('default-policy') ?? context.defaultPolicy) === 'allow' ? 'allow' : 'deny'
  const { source, destination } = connection
  const { state } = context.registry
  return read(context, call, {
    query: selectEntries(state, `guards ${destination}`, (entries) => entriesGuarding(entries, destination)),
    form: `check ${policy} ${JSON.stringify(source)}`,
    visible: visibleToAll,
    permission: () => ({ resource: 'service', access: 'read', name: destination }),
    encode(entries) {
      const candidates = intentionsOf(entries, ({ name }) => name === source || name === wildcard)
      return encodeJson({ Allowed: decideConnection(connection, candidates, policy).isAllowed })
    },
  })
}

export function getByNames(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { name: source, peer } = parseName('source', parameter(call.query, 'source'))
  const destination = localName('destination', parameter(call.query, 'destination'))
  const names = { source, destination, peer }
  return getOne(context, call, { id: JSON.stringify(names), find: (entries) => findByNames(entries, names) })
}

export function getById(context: RegistryContext, call: Call): Promise<ApiReply> {
  const id = call.rest
  if (id !== '' && !isUuid(id)) {
    const reason = `UUID must be 36 characters, got ${JSON.stringify(id)}; to give names, use /v1/connect/intentions/exact`
    throw failure('api.bad-request', { reason })
  }
  return getOne(context, call, { id, find: (entries) => findById(entries, id) })
}

async function getOne(
  context: RegistryContext,
  call: Call,
  { id, find }: { readonly id: string; readonly find: (entries: Entries) => Stored | undefined },
): Promise<ApiReply> {
  const reply = await read(context, call, {
    query: selectEntries(context.registry.state, `intention ${id}`, find),
    form: '',
    visible: visibleToAll,
    permission: ({ value }) =>
      value && !isShownToSource(value.source, call.rights.authorizer) ? readOf(value.entry.name) : undefined,
    encode: (stored) => stored && encodeJson(intention.toJson(intentionOf(stored))),
  })
  return reply.status === 404
    ? errorReply(failure('api.not-found', { reason: 'Intention not found' }), reply.headers)
    : reply
}
