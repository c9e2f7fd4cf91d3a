/** The headline of the web UI, computed by its own code from the answers that the page asks for. */
import type {
  Check,
  Condition,
  Member,
  Node,
  RaftConfiguration,
  ServiceSummary,
  Timeline,
} from '../../../sdk/src/gen/api.ts'
import { clusterNodes } from '../../../ui/catalog/cluster-nodes.ts'
import { groupConditions } from '../../../ui/catalog/condition-groups.ts'
import { listedServices } from '../../../ui/catalog/listed.ts'
import { verdictOf } from '../../../ui/overview/verdict.ts'
import type { Host } from '../cluster/host.ts'

type Answers = [RaftConfiguration, Node[], Check[], Member[], ServiceSummary[], Timeline[], Condition[]]

const questions = [
  '/v1/operator/raft/configuration?consistent',
  '/v1/catalog/nodes?stale',
  `/v1/health/state/any?stale&filter=${encodeURIComponent('Status != passing')}`,
  '/v1/agent/members',
  '/v1/internal/ui/services?health&stale',
  '/v1/health/timelines?of=services&gone&stale',
  '/v1/internal/conditions?stale',
]

/** False also if a request fails, because the page then says that the state is unknown. */
export async function saysAllIsWell(host: Host): Promise<boolean> {
  const answers = await Promise.all(questions.map((target) => host.get<unknown>(target)))
  if (answers.includes(undefined)) return false
  const [cluster, nodes, failing, members, summaries, timelines, conditions] = answers as Answers
  const { kind } = verdictOf({
    cluster,
    failing,
    nodes: clusterNodes(nodes, failing, members),
    services: listedServices(summaries, timelines, failing),
    conditions: groupConditions(conditions),
  })
  return kind === 'all-is-well'
}
