import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import { tokenHeaders, tokenOf } from '../../../api/rights.ts'
import type { Clock } from '../../../base/clock.ts'
import { failure } from '../../../base/failure.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { ApiHandler, ApiReply } from '../../../ports/request.ts'
import { observerHeader } from '../../../ports/route.ts'
import { intentionSettings, ownDefaultPolicy } from '../intentions/settings.ts'
import { mayHaveStray, reportTag } from '../xds/status/host-report.ts'
import type { AgentFacts } from './facts.ts'
import { gather } from './gather.ts'
import { explanationJson } from './json.ts'
import { questionOf } from './question.ts'
import { explain } from './verdict.ts'

export interface ExplainContext {
  /** This agent's complete API. */
  readonly api: Promise<ApiHandler>
  readonly config: AgentConfig
  readonly clock: Clock
  readonly members: GossipPool['members']
  /** The token of each explanation in progress. */
  readonly running: string[]
}

export const runningMax = 64
export const runningPerTokenMax = 16

export async function explainConnection(
  { api, config, clock, members, running }: ExplainContext,
  { request, query, rights }: Call,
): Promise<ApiReply> {
  const question = questionOf({
    source: query.first('source'),
    destination: query.first('destination'),
    method: query.first('method'),
    path: query.first('path'),
    header: query.has('header') ? query.all('header') : undefined,
  })
  const token = tokenOf(request)
  if (running.length >= runningMax || running.filter((each) => each === token).length >= runningPerTokenMax) {
    const reason = `an agent explains at most ${runningMax} calls at a time, and ${runningPerTokenMax} for one token`
    throw failure('api.busy', { reason })
  }
  const headers = { ...tokenHeaders(request), [observerHeader]: '1' }
  const ask: ApiHandler = async (read) => (await api)({ ...read, headers })
  running.push(token)
  try {
    const { cancellation } = request
    const readsAll = (['service', 'node'] as const).every(
      (resource) => rights.authorizer?.allowsAllBelow(resource, 'read', '') ?? true,
    )
    const learnsOmissions = token !== '' || readsAll
    const alive = members().filter(({ status, tags }) => status === 'alive' && tags[reportTag])
    const reports = new Map(alive.map(({ name, tags }) => [name, tags[reportTag]]))
    const reportOf = (node: string): string | undefined => reports.get(node)
    // The member list requires the same permission.
    const strayNodes = [...reports]
      .filter(([node, tag = '']) => node !== config.nodeName && mayHaveStray(tag, question.source))
      .map(([node]) => ((rights.authorizer?.allows('node', 'read', node) ?? true) ? node : 'another node'))
    const facts = await gather(
      { ask, clock, cancellation, learnsOmissions, agent: agentOf(config), reportOf, strayNodes },
      question,
      Date.now(),
    )
    return jsonReply(explanationJson(question, explain(facts)))
  } finally {
    running.splice(running.indexOf(token), 1)
  }
}

function agentOf(config: AgentConfig): AgentFacts {
  const isSet = Boolean(settingsOf(config, intentionSettings).defaultPolicy)
  const policySetting =
    ownDefaultPolicy(config) && (isSet ? 'default_intention_policy' : 'acl.default_policy')
  return { node: config.nodeName, isServer: config.server, domain: config.dns.domain, policySetting }
}
