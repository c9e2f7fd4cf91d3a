/** Runs on every agent: records the readers on its host, and reports them at a server's request. */
import { stopAll } from '../../base/stop.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { DnsObserver } from '../../dns/responder.ts'
import type { Scope } from '../../namespaces/scope.ts'
import { syncHeader } from '../../ports/agent-sync.ts'
import { apiRequest, type ApiHandler } from '../../ports/request.ts'
import type { AgentBasics, AgentPorts, FeatureOnAgent, XdsObserver } from '../feature.ts'
import { decodeQuestion, gossipQueryName, reportRowsMax, type Outcome, type Report } from './protocol.ts'
import { namespacedQueryName, splitNamespace } from './protocol.ts'
import type { Read } from './reader-table.ts'
import { Recorder } from './recorder.ts'
import { reportsPath } from './routes.ts'
import { consumerSettings } from './settings.ts'

/** Any member of the gossip pool can request a report, so concurrent reports are limited. */
const reportsMax = 32

const answer = (outcome: Outcome): Buffer => Buffer.from(outcome)

export interface AgentConsumers extends FeatureOnAgent {
  readonly dnsObserver?: DnsObserver
  readonly xdsObserver?: XdsObserver
  readonly recordIn?: RecordIn
}

/** Records the readers of another namespace, until its scope ends. */
export type RecordIn = (scope: Scope) => Pick<AgentConsumers, 'fromPrograms' | 'dnsObserver'>

export function openConsumers({ config, tools: { clock, log } }: AgentBasics): AgentConsumers {
  const { readersMax } = settingsOf(config, consumerSettings)
  // An agent that records nothing must still respond, or every request would wait for it.
  if (readersMax === 0)
    return {
      start: ({ pool }) =>
        stopAll(
          [gossipQueryName, namespacedQueryName].map((name) => pool.onQuery(name, () => answer('partial'))),
        ),
    }
  let ports: AgentPorts | undefined
  let reporting = 0
  const accessorOf = async ({ via, secret }: Read): Promise<string> =>
    (await ports?.callers?.of(via === 'dns' ? (ports.tokens?.get('dns') ?? '') : secret))?.accessorId ?? ''
  const parts = { clock, datacenter: config.datacenter, readersMax, accessorOf }
  const inDefault = new Recorder(parts)
  const others = new Map<string, Recorder>()

  async function report(recorder: Recorder, payload: Buffer, catalog: ApiHandler): Promise<Outcome> {
    const question = decodeQuestion(payload)
    if (!question || reporting >= reportsMax) return 'partial'
    reporting++
    try {
      const { rows, isComplete } = await recorder.select(question.subject, reportRowsMax)
      if (rows.length > 0) {
        const body: Report = { node: config.nodeName, rows }
        const reply = await catalog(apiRequest('PUT', reportsPath + question.id, body))
        if (reply.status !== 200) {
          log.debug('cannot report consumers to a server', { error: reply.body.toString() })
          return 'partial'
        }
      }
      return isComplete ? 'complete' : 'partial'
    } finally {
      reporting--
    }
  }

  return {
    ...observers(inDefault),
    xdsObserver: (read) => inDefault.observeXds(read),
    recordIn({ namespace, shutdown }) {
      const recorder = new Recorder(parts)
      others.set(namespace, recorder)
      shutdown.push(() => void others.delete(namespace))
      return observers(recorder)
    },
    start(given) {
      ports = given
      const { pool, catalog, locals } = given
      return stopAll([
        pool.onQuery(gossipQueryName, ({ payload }) => report(inDefault, payload, catalog).then(answer)),
        pool.onQuery(namespacedQueryName, async ({ payload }) => {
          const [name, question] = splitNamespace(payload)
          const recorder = others.get(name)
          return answer(
            recorder ? await report(recorder, question, asOwnNode(locals.catalogIn(name))) : 'complete',
          )
        }),
      ])
    },
  }
}

/** As in the sync, the agent's `node:write` in `default` then counts in the namespace. */
const asOwnNode =
  (catalog: ApiHandler): ApiHandler =>
  (request) =>
    catalog({ ...request, headers: { ...request.headers, [syncHeader]: '1' } })

const observers = (recorder: Recorder): ReturnType<RecordIn> => ({
  fromPrograms: (next) => (request) => recorder.observe(request, next),
  dnsObserver: recorder.observeDns,
})
