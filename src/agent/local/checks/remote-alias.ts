/** Follows the health of a service on another node in the catalog. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { exponentialBackoff } from '../../../base/backoff.ts'
import type { Stop } from '../../../base/stop.ts'
import { readCheck } from '../../../consul-json/check.ts'
import { decodeJson, type Follow } from '../../../follow/follow.ts'
import { Replica, type ReplicaQuery } from '../../../follow/replica.ts'
import { apiCall, isPartial, type ApiHandler } from '../../../ports/request.ts'
import { membersOf } from '../../../records/decode.ts'
import type { ProbeResult } from '../probes/probe.ts'
import { type Alias, type Report, aliasResult } from './alias-result.ts'

const waitMs = 60_000
const retryMs = exponentialBackoff({ min: 1_000, max: 10_000 })
/** The number of consecutive denials that leave the status unchanged, because the token may be about to be replaced. */
const toleratedRefusals = 3

interface Token {
  /** The registration's token, so that the check sees no more than its caller may. If it is empty, the agent's token applies. */
  readonly secret: () => string
  readonly onUnknown: () => void
}

/** Reports at the start and after every change. */
export function followRemoteAlias(follow: Follow, alias: Alias, token: Token, report: Report): Stop {
  let refusals = 0
  const replica: Replica<ProbeResult> = new Replica(follow, queryOf(alias, token.secret), () => {
    const { outcome } = replica
    // An outage of the servers reveals nothing about the service, so the check keeps its status.
    if (outcome.is === 'unknown') return
    if (outcome.is === 'denied' && outcome.error.isUnknownToken) token.onUnknown()
    refusals = outcome.is === 'known' ? 0 : refusals + 1
    if (outcome.is === 'known') report(outcome.value)
    else if (refusals > toleratedRefusals)
      report({
        status: 'critical',
        output: `Failure checking aliased node or service: ${outcome.error.message}`,
      })
  })
  replica.start()
  return () => replica.stop()
}

function queryOf(alias: Alias, secret: () => string): ReplicaQuery<ProbeResult> {
  return {
    subject: `the node ${JSON.stringify(alias.node)} for an alias check`,
    target: urlOf('GET /v1/health/node/{node}', { path: { node: alias.node }, query: { stale: true } }),
    token: () => secret() || undefined,
    waitMs,
    retryMs,
    async decode(reply, ask) {
      const json = decodeJson(reply)
      const checks = (Array.isArray(json) ? json : []).map(readCheck).filter((check) => check !== undefined)
      const isMentioned = checks.some(({ serviceId }) => serviceId === alias.service)
      const isFound = isMentioned || (await exists(alias, ask))
      const result = aliasResult(alias, checks, isFound)
      if (isFound || !isPartial(reply)) return result
      return { ...result, output: `${result.output}, or the token may not read it` }
    },
  }
}

async function exists({ node, service }: Alias, ask: ApiHandler): Promise<boolean> {
  const request = apiCall('GET /v1/catalog/node/{node}', { path: { node }, query: { stale: true } })
  const json = decodeJson(await ask(request))
  return service === '' ? json !== null : Object.hasOwn(membersOf(membersOf(json)['Services']), service)
}
