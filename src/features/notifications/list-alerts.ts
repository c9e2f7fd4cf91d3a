/** The endpoint for open alerts. It reads only replicated records, so it works on any server, and without a leader. */
import type { Call } from '../../api/call.ts'
import { read, type RegistryContext } from '../../api/reading/registry-context.ts'
import {
  seesNode,
  seesNodes,
  seesNodeTotals,
  seesService,
  type Visibility,
} from '../../api/reading/visibility.ts'
import { unlessDefault, defaultNamespace } from '../../domain/namespace.ts'
import { forEachInSteps, runSteps, type Steps } from '../../base/steps.ts'
import { enclosed, encodeRows } from '../../consul-json/encode.ts'
import { authorizerIn, type Authorizer } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import { seesPeers } from './conditions.ts'
import { openAlerts, type AlertRecords } from './open-alerts.ts'
import { conditionPrefix, isCondition, isOfPeer, qualified, subjectKey, type Announced } from './records.ts'
import { announcedTable, queueTable } from './tables.ts'

const alertsMax = 1_000

/** `context` is that of `default`, whose state has the records of all namespaces. */
export function listAlerts(
  context: RegistryContext,
  call: Call,
  namespace = defaultNamespace,
): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  const limit = call.query.has('count') ? 0 : alertsMax
  // A lease would watch the store of the namespace, which never has these records.
  if (namespace !== defaultNamespace) call.request.lease?.end()
  return read(context, call, {
    query: alertRecords(state, namespace),
    form: String(limit),
    // The token may lose the route's permission while the query waits.
    permission: () => ({ resource: 'operator', access: 'read', name: '' }),
    visible: visibleRecords,
    async encode(records) {
      const { total, alerts } = await runSteps(openAlerts(records, datacenter, limit))
      return enclosed(
        `{"Total":${total},"Alerts":`,
        await encodeRows(alerts, (alert) => JSON.stringify(alert)),
        '}',
      )
    },
  })
}

/** The `Total` of each namespace that has any. */
export function* countAlerts(
  root: StateReader,
  viewer: Authorizer | undefined,
): Steps<ReadonlyMap<string, number>> {
  const subjects = new Map<string, Set<string>>()
  for (const row of root.table(announcedTable).rows().all()) {
    const namespace = listedIn(row)
    if (!viewer || visiblePart(row, authorizerIn(viewer, namespace)))
      subjects.getOrInsertComputed(namespace, () => new Set()).add(subjectKey(row))
    yield
  }
  return new Map(Array.from(subjects, ([namespace, { size }]) => [namespace, size]))
}

/** A missing namespace answers no request, so `default` lists the alert about it. */
const listedIn = ({ checkId, namespace = defaultNamespace }: Announced): string =>
  checkId === `${conditionPrefix}namespace-missing` ? defaultNamespace : namespace

function alertRecords(state: StateReader, namespace: string): Query<AlertRecords> {
  const [rows, messages] = [state.table(announcedTable).all(), state.table(queueTable).all()]
  return {
    key: qualified(unlessDefault(namespace), 'open-alerts'),
    topics: [...rows.topics, ...messages.topics],
    run() {
      const [announced, queue] = [rows.run(), messages.run()]
      return {
        index: Math.max(announced.index, queue.index),
        value: {
          announced: announced.value.filter((row) => listedIn(row) === namespace),
          queue: queue.value,
        },
      }
    },
  }
}

const seesAgents = (viewer: Authorizer): boolean => viewer.allowsAllBelow('agent', 'read', '')

const visibleRecords: Visibility<AlertRecords> = {
  isOpenTo: (viewer) =>
    seesNodes(viewer) &&
    seesAgents(viewer) &&
    viewer.allowsAllBelow('service', 'read', '') &&
    seesPeers(viewer),
  lacksRows: (all, part) => part.announced.length < all.announced.length,
  async partFor(all, viewer) {
    const announced: Announced[] = []
    await forEachInSteps(all.announced, (row) => {
      const part = visiblePart(row, viewer)
      if (part) announced.push(part)
    })
    return { ...all, announced }
  },
}

/** Rows were written with the watch's token. Those of conditions and whole services may quote any node. */
function visiblePart(row: Announced, viewer: Authorizer): Announced | undefined {
  if (isCondition(row)) {
    if (isOfPeer(row)) return seesPeers(viewer) ? row : undefined
    if (!seesNodeTotals(viewer)) return undefined
    return (viewer.isTrial ?? seesAgents(viewer)) ? row : withoutDetails(row)
  }
  if (!seesService(viewer, row.serviceName)) return undefined
  if (row.node === '') return seesNodeTotals(viewer) ? row : withoutDetails(row)
  return seesNode(viewer, row.node) ? row : undefined
}

const withoutDetails = (row: Announced): Announced => ({
  ...row,
  output: '',
  ...(row.facts && { facts: { ...row.facts, notes: '' } }),
})
