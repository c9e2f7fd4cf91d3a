import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import { readCheck } from '../../../consul-json/check.ts'
import { membersOf } from '../../../records/decode.ts'
import {
  createFollow,
  decodeJson,
  exponentialBackoff,
  type Follow,
  type Retry,
} from '../../../follow/follow.ts'
import { type ApiHandler, type ApiReply, apiRequest } from '../../../ports/request.ts'
import { answerWithin } from '../sync/answer-within.ts'
import { type Alias, type Report, aliasResult } from './alias-result.ts'

const waitMs = 60_000
const answerMsMax = waitMs + 10_000
const delayMs = exponentialBackoff({ min: 1_000, max: 60_000 })
/** Failures that are not reported: a restart of a server says nothing about the service. */
const quietFailures = 3

/** Follows the health of services on other nodes in the catalog. */
export class RemoteAliases {
  readonly #handler: ApiHandler
  readonly #follow: Follow

  constructor(parts: { readonly clock: Clock; readonly catalog: ApiHandler }) {
    this.#handler = (request) => answerWithin(answerMsMax, parts, request)
    this.#follow = createFollow({ handler: this.#handler, clock: parts.clock })
  }

  /**
   * Reports at the start and after every change. `secret` is that of the registration, which must not see more than its
   * caller. If it is empty, the token of the agent applies.
   */
  follow(alias: Alias, secret: () => string, report: Report): Stop {
    const cancellation = new Cancellation()
    const token = (): string | undefined => secret() || undefined
    const onFailure: Retry['onFailure'] = ({ message }, { failures }) => {
      const output = `Failure checking aliased node or service: ${message}`
      if (failures > quietFailures) report({ status: 'critical', output })
    }
    const decode = async (reply: ApiReply): Promise<Parameters<Report>[0]> => {
      const json = decodeJson(reply)
      const checks = (Array.isArray(json) ? json : []).map(readCheck).filter((check) => check !== undefined)
      const isMentioned = checks.some(({ serviceId }) => serviceId === alias.service)
      return aliasResult(alias, checks, isMentioned || (await this.#exists(alias, token(), cancellation)))
    }
    const target = (): string => `/v1/health/node/${encodeURIComponent(alias.node)}?stale`
    const results = this.#follow(
      { target, token, waitMs, retry: { delayMs, onFailure }, cancellation },
      decode,
    )
    void (async () => {
      for await (const result of results) if (!cancellation.cancelled) report(result)
    })()
    return () => cancellation.cancel()
  }

  async #exists(
    { node, service }: Alias,
    token: string | undefined,
    stopped: Cancellation,
  ): Promise<boolean> {
    const headers = token === undefined ? {} : { 'x-consul-token': token }
    const request = { ...apiRequest('GET', `/v1/catalog/node/${encodeURIComponent(node)}?stale`), headers }
    const forget = stopped.onCancel(() => request.cancellation.cancel())
    const json = decodeJson(await this.#handler(request).finally(forget))
    return service === '' ? json !== null : Object.hasOwn(membersOf(membersOf(json)['Services']), service)
  }
}
