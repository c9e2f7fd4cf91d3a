/** What the global search finds. It loads the names of services, nodes and keys, and searches them in the page. The agent searches the instances. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import type { ServiceSummary } from '../../sdk/src/gen/api.ts'
import type { Summary } from '../catalog/listed.ts'
import { ImportMark } from '../peers/import-row.tsx'
import { withSharedNames, type Imported } from '../peers/imports.ts'
import { useSharedNames } from '../peers/summaries.ts'
import { VerdictMark, useServiceHealth } from '../catalog/service-health.tsx'
import { fetchApi } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { keyLink, nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark } from '../parts/states.tsx'
import { bestMatches } from './matches.ts'

interface Option {
  readonly href: string
  readonly content: ComponentChildren
}

export interface ResultGroup {
  readonly title: keyof typeof views
  readonly status: 'pending' | 'ok' | 'failed'
  readonly count: number
  readonly options: readonly Option[]
}

/** The lists with all matches. */
const views = { services: 'services', nodes: 'nodes', keys: 'kv', instances: 'services' }
const optionsMax = 6
/** Time without typing before the agent searches. */
const typingMs = 200
const instanceLettersMin = 3

/** Instances come last, because they arrive last and must not move the user's selection. */
export const useResults = (search: string): readonly ResultGroup[] => [
  useMatches('services', useServices(), search),
  useMatches('nodes', useLoaded(loadNodes), search),
  useMatches('keys', useLoaded(loadKeys), search),
  useInstances(search),
]

async function read<T>(sent: ApiRequest<T>, signal: AbortSignal): Promise<T> {
  const response = await fetchApi(sent, { signal })
  if (!response.ok) throw new Error(`${sent.url}: ${response.status}`)
  return response.json()
}

interface Item {
  readonly name: string
  readonly text: string
  readonly option: () => Option
}

type Items = readonly Item[] | 'pending' | 'failed'

/** @param others what else finds it */
const itemOf = (name: string, others: readonly string[], option: Item['option']): Item => ({
  name: name.toLowerCase(),
  text: [name, ...others].join(' ').toLowerCase(),
  option,
})

const optionOf = (
  href: string,
  icon: ComponentChildren,
  name: string,
  detail?: ComponentChildren,
): Option => ({
  href,
  content: (
    <>
      {icon}
      <b>{verbatim(name)}</b>
      {detail && <small>{detail}</small>}
    </>
  ),
})

/** Polls, because the view behind the dialog keeps its connections. */
function useServices(): Items {
  const { services, summaries } = useServiceHealth(undefined, undefined, true)
  const shared = useSharedNames()
  const items = useMemo(
    () =>
      withSharedNames(services, shared).flatMap((service) =>
        'peer' in service
          ? sharedItem(service)
          : [
              serviceItem(service, <VerdictMark verdict={service.verdict} />),
              ...service.proxies.map((proxy) => serviceItem(proxy, <StateMark state={proxy.state} />)),
            ],
      ),
    [services, shared],
  )
  if (summaries.error !== '' || summaries.isUnanswered) return 'failed'
  return summaries.isLoaded ? items : 'pending'
}

const serviceItem = ({ Name, Tags, InstanceCount: count }: Summary, mark: ComponentChildren): Item =>
  itemOf(Name, Tags ?? [], () => optionOf(serviceLink(Name), mark, Name, say('countInstances', { count })))

function sharedItem(service: Imported): Item {
  const { Name: name, peer } = service
  const source = say('sharedFrom', { peer: peer.Name })
  return itemOf(name, [], () => optionOf(serviceLink(name), <ImportMark service={service} />, name, source))
}

async function loadNodes(signal: AbortSignal): Promise<Item[]> {
  const nodes = await read(request('GET /v1/catalog/nodes', { query: { stale: true } }), signal)
  return nodes.map(({ Node, Address }) =>
    itemOf(Node, [Address], () => optionOf(nodeLink(Node), <i class="noted" />, Node, Address)),
  )
}

async function loadKeys(signal: AbortSignal): Promise<Item[]> {
  const keys = await read(
    request('GET /v1/kv/{key}?keys', { path: { key: '' }, query: { stale: true } }),
    signal,
  )
  return keys.map((key) => itemOf(key, [], () => optionOf(keyLink(key), <i class="key" />, key)))
}

/** Adds a link to the whole list if there are more matches than options. */
function withLinkToAll(group: ResultGroup, search: string): ResultGroup {
  const { title, count, options } = group
  if (count === options.length) return group
  const href = withParameters(viewLink(views[title]), { search })
  return {
    ...group,
    options: [...options, { href, content: <span class="all">{say('allMatches', { count })}</span> }],
  }
}

function useLoaded(load: (signal: AbortSignal) => Promise<Item[]>): Items {
  const [items, setItems] = useState<Items>('pending')
  useLayoutEffect(() => {
    const closing = new AbortController()
    load(closing.signal).then(setItems, () => setItems('failed'))
    return () => closing.abort()
  }, [])
  return items
}

function useMatches(title: ResultGroup['title'], items: Items, search: string): ResultGroup {
  return useMemo(() => {
    if (typeof items === 'string') return { title, status: items, count: 0, options: [] }
    const { best, count } = bestMatches(search === '' ? [] : items, search, optionsMax)
    return withLinkToAll({ title, status: 'ok', count, options: best.map(({ option }) => option()) }, search)
  }, [items, search])
}

/** Error messages and stack traces contain instance IDs and addresses, so users search for those. */
function useInstances(search: string): ResultGroup {
  const [found, setFound] = useState<{ search: string; services: readonly ServiceSummary[] | undefined }>()
  const isSearched = search.length >= instanceLettersMin
  useLayoutEffect(() => {
    if (!isSearched) return undefined
    const typing = new AbortController()
    const timer = setTimeout(async () => {
      const sent = request('GET /v1/internal/ui/services', { query: { stale: true, search } })
      const services = await read(sent, typing.signal).catch(() => undefined)
      if (!typing.signal.aborted) setFound({ search, services })
    }, typingMs)
    return () => {
      clearTimeout(timer)
      typing.abort()
    }
  }, [search])
  const isAnswered = found?.search === search
  if (isAnswered && found.services) return instanceGroup(found.services, search)
  return {
    title: 'instances',
    status: isAnswered ? 'failed' : isSearched ? 'pending' : 'ok',
    count: 0,
    options: [],
  }
}

/** Omits services that already match by name or tag. */
function instanceGroup(services: readonly ServiceSummary[], search: string): ResultGroup {
  const words = search.toLowerCase().split(/\s+/)
  const found = services.filter(
    ({ Name, Tags }) =>
      !words.every((word) => [Name, ...(Tags ?? [])].join(' ').toLowerCase().includes(word)),
  )
  // IDs mostly begin with the name of their service.
  const options = found
    .sort((a, b) => Number(search.startsWith(b.Name)) - Number(search.startsWith(a.Name)))
    .slice(0, optionsMax)
    .map(({ Name, Nodes, FirstID, InstanceCount: count }) =>
      optionOf(
        withParameters(serviceLink(Name), { search }),
        <i class="noted" />,
        (count === 1 && FirstID) || Name,
        count === 1
          ? sentence('serviceOnNode', { name: Name, node: Nodes?.[0] })
          : say('countInstances', { count }),
      ),
    )
  return withLinkToAll({ title: 'instances', status: 'ok', count: found.length, options }, search)
}
