/** Readers of the HTTP API: single reads, blocking queries and streams of changes. */
import { readEvents } from '../../../support/event-reader.ts'
import { open, send, type Reply } from '../../run/http.ts'
import type { Names } from '../names.ts'
import { answers, denied, rows, type Asker, type Mode } from '../../spec/answers.ts'
import type { AgentName, Service } from '../../spec/world.ts'
import { healthOf, keyRow, type Endpoint, type HealthJson, type KeyJson } from './endpoints.ts'
import { following, WrongAnswer, type Reader } from './reader.ts'

export const isClient = (agent: AgentName): boolean => agent === 'a' || agent === 'b'

/** `acl.token_ttl`, and the second in which a change of rights reaches a cache. */
const rightsAgeMs = 2_000

function rowsOf(endpoint: Endpoint, { status, text }: Reply): string[] {
  if (status === 403) return text.includes('ACL not found') ? [denied] : []
  if (status !== 200 && (status !== 404 || text !== '')) throw new Error(`${status} ${text}`)
  return endpoint.rowsOf(JSON.parse(text || 'null') as never)
}

function nameOf(names: Names, target: string, { cacheControl }: Mode, { agent, isLimited }: Asker): string {
  const plain = decodeURIComponent(
    target.replaceAll(names.prefix, '').replace(`${names.site.options.machines.net}.`, 'host-'),
  )
  const details = [
    cacheControl && `with ${cacheControl}`,
    `at ${agent}`,
    isLimited && 'with the limited token',
  ]
  return [plain.replace('?&', '?').replace(/[?&]$/, ''), ...details].filter(Boolean).join(' ')
}

export function httpReader(names: Names, endpoint: Endpoint, mode: Mode, asker: Asker): Reader {
  const target = `${endpoint.target}&${mode.query}`
  const headers = mode.cacheControl ? { 'cache-control': mode.cacheControl } : {}
  const token = asker.isLimited ? names.limitedToken.SecretID : undefined
  return {
    ...asker,
    name: nameOf(names, target, mode, asker),
    answer: endpoint.answer,
    ageMaxMs: Math.max(mode.ageMaxMs, asker.isLimited && mode.ageMaxMs > 0 ? rightsAgeMs : 0),
    outlastsServers: Boolean(isClient(asker.agent) && endpoint.isFollowed && mode.outlastsServers),
    start: () => async (signal) => {
      const reply = await send(names.site.address(asker.agent), `GET ${target}`, {
        headers,
        token,
        signal,
        namespace: names.choice,
      })
      const age = Number(reply.headers.age ?? 0)
      if (reply.status === 200 && age * 1_000 > mode.ageMaxMs + 1_000)
        throw new WrongAnswer(`it has Age: ${age}`)
      return rowsOf(endpoint, reply)
    },
  }
}

/** It waits longer than a run lasts, so a change that does not wake it stays missed. */
export function blockingReader(names: Names, endpoint: Endpoint, mode: Mode, agent: AgentName): Reader {
  const single = httpReader(names, endpoint, mode, { agent })
  let index = 0
  const start = following(async (tell, signal) => {
    for (;;) {
      const line = `GET ${endpoint.target}&${mode.query}&wait=10m&index=${index}`
      const reply = await send(names.site.address(agent), line, { signal, namespace: names.choice })
      tell(rowsOf(endpoint, reply))
      const next = Number(reply.headers['x-consul-index'])
      index = next < index ? 0 : next
    }
  })
  return { ...single, name: `blocking ${single.name}`, ageMaxMs: Infinity, start }
}

type Row = (data: never, isPut: boolean) => readonly [key: string, row?: string]

function streamReader(
  names: Names,
  target: string,
  agent: AgentName,
  answer: Reader['answer'],
  rowOf: Row,
): Reader {
  const known = new Map<string, string>()
  let [lastId, isReady] = ['', false]
  const start = following(async (tell, signal) => {
    const headers = lastId === '' ? {} : { 'last-event-id': lastId }
    const stream = await open(names.site.address(agent), `GET ${target}`, {
      headers,
      signal,
      namespace: names.choice,
    })
    for await (const { name, data, id } of readEvents(stream, lastId)) {
      lastId = id
      if (name === 'reset') known.clear()
      if (name === 'reset' || name === 'ready') isReady = name === 'ready'
      if (name === 'put' || name === 'delete') {
        const [key, row] = rowOf(data as never, name === 'put')
        if (row === undefined) known.delete(key)
        else known.set(key, row)
      }
      if (isReady) tell([...known.values()])
    }
  })
  const name = `${target.replaceAll(names.prefix, '')} at ${agent}`
  return { name, agent, answer, ageMaxMs: Infinity, outlastsServers: false, start }
}

export function keyStream(names: Names, agent: AgentName): Reader {
  const rowOf: Row = (key: KeyJson, isPut) => (isPut ? [key.Key, keyRow(names, key)] : [key.Key])
  return streamReader(names, `/v1/watch/kv/${names.real('/')}?recurse`, agent, answers.keys(), rowOf)
}

export function serviceStream(names: Names, service: Service, agent: AgentName): Reader {
  const rowOf: Row = (data: HealthJson & { Node: string; ServiceID: string }, isPut) =>
    isPut
      ? [`${data.Node.Node}/${data.Service.ID}`, rows.health(healthOf(names, data))]
      : [`${data.Node as string}/${data.ServiceID}`]
  return streamReader(
    names,
    `/v1/watch/service/${names.real(service)}`,
    agent,
    answers.health({ service }),
    rowOf,
  )
}
