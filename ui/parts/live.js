/**
 * Data from the agent that stays up to date: with blocking queries where the agent supports them, otherwise by polling.
 * A browser has six connections to an agent, shared by all its tabs, so a hidden tab closes its own.
 */
import * as connection from '../data/connection.ts'
import { inDatacenter } from './addresses.ts'
import { setClock } from './clock.ts'
import { parseWithFlags } from './exact-flags.ts'
import { say } from './language.js'
import { Pace } from './pace.ts'
import { ask } from './session.ts'
import { ownTurn } from './turn.ts'

const waitSeconds = 8
/** The polling interval that replaces blocking queries while another window holds the connections. */
const turnlessMs = 2_000
const retryMs = 500
const optionalRetryMs = 3_000
/** The agent counts as unreachable after this time. It may itself take 7 s to find a server. */
const requestTimeoutMs = 10_000
/** Extra time for responses from the leader, in case of an election. */
const electionMs = 10_000
/** Average time between two responses to the same request, so that long bursts of changes are rendered together. */
const restMs = 100

/** The connection to the agent that the page came from. */
export const agent = {
  /** @type {Date | undefined} */
  get lostAt() {
    return connection.lostAt.value
  },
  /** The response status while something other than the agent responds, such as a proxy. Otherwise 0. */
  foreignStatus: 0,
  /** Called whenever `lostAt` changes. */
  changed: () => {},
  /** Reports that the agent did not respond. */
  lose: () => setLost(agent.lostAt ?? new Date()),
}

/** The last responses, so that a view that was open before appears immediately. @type {Map<string, { value: unknown, isFiltered: boolean }>} */
const remembered = new Map()
const rememberedMax = 40

/**
 * @typedef {object} Page the environment of an open view
 * @property {AbortSignal} signal aborted when the view is left
 * @property {() => void} redraw
 * @property {(path: string) => void} go opens another view
 * @property {boolean} [isPolled] no blocking query, which would keep a connection
 * @property {boolean} [isOptional] the view works without the answer, so a failure says nothing about the agent
 * @property {Live<unknown>[]} questions all requests of the view, to report rejected ones
 */

/** @template T */
export class Live {
  /** Undefined before the first response, and while the resource does not exist (404). @type {T | undefined} */
  value
  /** True after the first response. */
  known
  /** The agent's error message; empty after a success. */
  refusal = ''
  /** The agent denied the request because the user's token lacks permission. */
  isDenied = false
  /** The agent reported that it omitted records that the user may not see. */
  isFiltered
  /** The agent reported that it could not query all other agents. */
  isIncomplete = false
  /** The last request got no response. */
  isUnanswered = false
  /** The headers of the last response. @type {Headers | undefined} */
  headers
  #question
  #isForLeader
  #index = 0
  /** Status and text of the last response. */
  #answer = ''
  /** How long it took to process the last response. */
  #workMs = 0
  #pace = new Pace()

  /**
   * @param {string} path answered by any server, or by the leader with `?consistent`
   * @param {Page} page
   * @param {number} [everyMs] polling interval for responses without an index
   */
  constructor(path, page, everyMs = 1_000) {
    this.#isForLeader = path.endsWith('?consistent')
    this.#question = inDatacenter(this.#isForLeader ? path : `${path}${path.includes('?') ? '&' : '?'}stale`)
    this.known = remembered.has(this.#question)
    this.value = /** @type {T | undefined} */ (remembered.get(this.#question)?.value)
    this.isFiltered = remembered.get(this.#question)?.isFiltered ?? false
    if (!this.#isForLeader) page.questions.push(this)
    void this.#follow(page, everyMs)
  }

  /** False while the value is only cached from an earlier view. */
  get hasAnswered() {
    return this.#answer !== ''
  }

  /**
   * @param {Page} page
   * @param {number} everyMs
   */
  async #follow({ signal, redraw, isPolled, isOptional }, everyMs) {
    while (!signal.aborted) {
      if (document.hidden) {
        await new Promise((resume) => document.addEventListener('visibilitychange', resume, { once: true }))
        continue
      }
      if (ownTurn().aborted) this.#index = 0
      const waitMs = this.#index > 0 ? waitSeconds * 1_100 : this.#isForLeader ? electionMs : 0
      const news = this.#index > 0 ? `&index=${this.#index}&wait=${waitSeconds}s` : ''
      const ending = AbortSignal.any([signal, hiding.signal, ...(this.#index > 0 ? [ownTurn()] : [])])
      let pauseMs = isOptional ? Math.max(everyMs, optionalRetryMs) : retryMs
      try {
        const response = await ask(this.#question + news, {
          signal: AbortSignal.any([ending, AbortSignal.timeout(requestTimeoutMs + waitMs)]),
        })
        if (!isOptional) requireAgent(response)
        if (await this.#take(response)) redraw()
        this.#setUnanswered(false, redraw)
        if (isPolled) this.#index = 0
        if (!isOptional) setLost(undefined)
        if (isOptional ? response.ok : this.refusal === '') pauseMs = this.#pause(everyMs)
      } catch {
        // Indexes of one agent are not valid for another.
        this.#index = 0
        if (!ending.aborted) this.#setUnanswered(true, redraw)
        if (!ending.aborted && !isOptional) agent.lose()
      }
      await new Promise((resume) => setTimeout(resume, pauseMs))
    }
  }

  /** @param {boolean} isUnanswered @param {() => void} redraw */
  #setUnanswered(isUnanswered, redraw) {
    if (this.isUnanswered === isUnanswered) return
    this.isUnanswered = isUnanswered
    redraw()
  }

  /** Expensive responses are requested less often. @param {number} everyMs */
  #pause(everyMs) {
    const shareOfWork = 10 * this.#workMs + Number(this.headers?.get('X-Proconsul-Poll-Ms') ?? 0)
    if (this.#index > 0 && ownTurn().aborted) return turnlessMs + shareOfWork
    return this.#index > 0 ? this.#pace.pause(performance.now(), restMs + shareOfWork) : everyMs + shareOfWork
  }

  /** Resolves with true if the response differs from the last one. @param {Response} response */
  async #take(response) {
    const index = Number(response.headers.get('X-Consul-Index'))
    this.#index = index < this.#index ? 0 : index
    const body = await response.text()
    const startedAt = performance.now()
    const isNew = this.#read(response, body)
    this.#workMs = performance.now() - startedAt
    return isNew
  }

  /** @param {Response} response @param {string} body */
  #read(response, body) {
    this.headers = response.headers
    this.isIncomplete = response.headers.get('X-Proconsul-Incomplete') === 'true'
    const answer = `${response.status} ${isFiltered(response)} ${this.isIncomplete} ${body}`
    if (answer === this.#answer) return false
    const missing = response.status === 404
    const value = response.ok ? this.#parse(body) : undefined
    this.#answer = answer
    this.refusal = response.ok || missing ? '' : reasonOf(response, body)
    this.isDenied = codeOf(response).startsWith('access.')
    if (this.refusal !== '') return true
    this.value = value
    this.isFiltered = isFiltered(response)
    this.known = true
    remember(this.#question, { value, isFiltered: this.isFiltered })
    return true
  }

  /** @param {string} body */
  #parse(body) {
    return this.#question.startsWith('/v1/kv/') && body.startsWith('[{')
      ? parseWithFlags(body)
      : JSON.parse(body)
  }
}

/**
 * Data that older servers lack, or that the user may not see. The view then omits it silently.
 *
 * @template T
 * @param {string} path
 * @param {Page} page
 * @param {number} [everyMs] polls instead of keeping a connection
 * @returns {Live<T>}
 */
export function optional(path, page, everyMs) {
  return new Live(
    path,
    { ...page, questions: [], isOptional: true, isPolled: everyMs !== undefined },
    everyMs,
  )
}

/** @param {Response} response */
function requireAgent(response) {
  agent.foreignStatus = isForeign(response) ? response.status : 0
  if (agent.foreignStatus > 0) throw new Error('the response is not from the agent')
  setClock(response)
}

/** @param {Response} response */
export const isFiltered = ({ headers }) => headers.has('X-Consul-Results-Filtered-By-ACLs')

/**
 * A proxy that does not forward `/v1/` returns its own 404 or its own page. Neither is a response from the cluster.
 *
 * @param {Response} response
 */
export function isForeign({ ok, status, headers }) {
  if (ok) return headers.get('Content-Type')?.startsWith('text/html') ?? false
  return status === 404 && ![...headers.keys()].some((name) => /^x-(?:pro)?consul-/.test(name))
}

/**
 * Why the agent rejected a request. The agent gives no reason only for URLs with unprintable characters.
 * @param {Response} response
 * @param {string} body
 */
export function reasonOf({ status, statusText }, body) {
  return body.trim() || (status === 400 ? say('unprintableName') : statusText || say('noReason'))
}

/** The error code, or an empty string. @param {Response} response */
export const codeOf = (response) => response.headers.get('X-Proconsul-Error') ?? ''

/** @param {string} question @param {{ value: unknown, isFiltered: boolean }} answer */
function remember(question, answer) {
  remembered.delete(question)
  remembered.set(question, answer)
  const [oldest = ''] = remembered.keys()
  if (remembered.size > rememberedMax) remembered.delete(oldest)
}

let hiding = new AbortController()
document.addEventListener('visibilitychange', () => {
  if (document.hidden) hiding.abort()
  else hiding = new AbortController()
})

/** @param {Date | undefined} lostAt */
function setLost(lostAt) {
  connection.lostAt.value = lostAt
}

/** A change failed because the agent or the leader could not be reached. */
export class Outage extends Error {}

/** The agent rejected a transaction, and changed nothing. */
export class Conflict extends Error {
  /** @param {string} message @param {string} answer the agent's JSON, with an error for each operation that failed */
  constructor(message, answer) {
    super(message)
    this.answer = answer
  }
}

const outages = new Set(['raft.no-leader', 'raft.not-leader', 'agent.no-servers', 'agent.stopping'])
/** Time between two attempts. Long enough to read a message that disappears after the first one. */
const attemptMs = 3_000

/** Resolves when the agent responds and knows a leader. */
export async function whenAvailable() {
  for (;;) {
    await new Promise((resume) => setTimeout(resume, attemptMs))
    const response = await ask(inDatacenter('/v1/status/leader')).catch(() => undefined)
    if (response?.ok && (await response.json()) !== '') return
  }
}

/**
 * Sends a change. Resolves with false if a condition (`?cas`) failed; rejects with an error message for the
 * user.
 *
 * @param {'PUT' | 'DELETE'} method
 * @param {string} path
 * @param {string | Uint8Array<ArrayBuffer>} [body]
 */
export async function change(method, path, body) {
  return (await send(method, path, body)) === 'true'
}

/** Resolves with the response. @type {(method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: string | Uint8Array<ArrayBuffer>, onHeaders?: (headers: Headers) => void) => Promise<string>} */
export async function send(method, path, body, onHeaders) {
  const sent = ask(inDatacenter(path), { method, ...(body === undefined ? {} : { body }) })
  const response = await sent.catch(() => {
    throw new Outage(say('noResponseToChange'))
  })
  const answer = await response.text()
  if (isForeign(response)) throw new Error(say('noResponseToChange'))
  onHeaders?.(response.headers)
  if (response.ok) return answer
  const message = say('changeRejected', { reason: reasonOf(response, answer) })
  if (response.status === 409) throw new Conflict(message, answer)
  throw outages.has(codeOf(response)) ? new Outage(message) : new Error(message)
}
