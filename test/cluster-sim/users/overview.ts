/** The headline of the web UI, computed by its own code from the answers that the page asks for. */
import { join } from 'node:path'
import type { Host } from '../cluster/host.ts'

type Rows = readonly object[]

interface Page {
  verdictOf(facts: object): { readonly kind: string }
  residents(nodes: Rows, failing: Rows, members: Rows): Rows
  listedServices(summaries: Rows, timelines: Rows, failing: Rows): Rows
  groupConditions(rows: Rows): Rows
}

const files = ['overview/verdict', 'catalog/residents', 'catalog/listed', 'catalog/condition-groups']
const modules = await Promise.all(
  files.map((file) => import(join(import.meta.dirname, `../../../ui/${file}.js`))),
)
const page = Object.assign({}, ...modules) as Page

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
  const answers = await Promise.all(questions.map((target) => host.get<Rows>(target)))
  if (answers.includes(undefined)) return false
  const [cluster, nodes = [], failing = [], members = [], summaries = [], timelines = [], conditions = []] =
    answers
  const { kind } = page.verdictOf({
    cluster,
    failing,
    nodes: page.residents(nodes, failing, members),
    services: page.listedServices(summaries, timelines, failing),
    conditions: page.groupConditions(conditions),
  })
  return kind === 'all-is-well'
}
