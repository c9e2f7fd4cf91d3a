/** Reads the checks of external nodes, by the conventions of consul-esm. Pure. */
import { intervalMsMin, rulesOf } from '../../../agent/local/checks/held-check.ts'
import type { Condition } from '../../../base/condition.ts'
import { RegistryError } from '../../../base/failure.ts'
import { checkDefinition, readCheckBody } from '../../../consul-json/check-body.ts'
import { decodeBody } from '../../../records/decode.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { CheckData, CheckRecord, NodeData } from '../../../state/records.ts'
import { isNetworkAction } from '../guard.ts'
import type { Terms } from '../instances.ts'

export const isExternalNode = ({ meta }: NodeData): boolean => meta?.['external-node'] === 'true'

/** A registration without `NodeMeta` removes the marker, and the checks of the node then keep their status for ever. */
export function isAbandoned({ catalog }: StateReader, { node, id, createIndex }: CheckRecord): boolean {
  const [record, check] = [catalog.nodeRecord(node), catalog.check(node, id)]
  return !!record && !isExternalNode(record) && check?.createIndex === createIndex && !!externalTerms(check)
}

export function abandonedConditions(checks: readonly CheckRecord[]): readonly Condition[] {
  const [check] = checks
  if (!check) return []
  const message =
    `checks keep their last status, because their node has lost the metadata external-node=true: ${checks.length}, such as ` +
    `${JSON.stringify(check.id)} of ${JSON.stringify(check.node)}; register the node with that NodeMeta again, and send it or SkipNodeUpdate with each service`
  return [{ code: 'external-checks-stopped', message }]
}

/** It registers itself under this name, and shares the nodes among its passing instances. */
export function isEsmRunning(state: StateReader): boolean {
  const instances = state.instances('consul-esm').run().value
  return instances.some(({ checks }) => checks.every(({ status }) => status === 'passing'))
}

/** A definition from a snapshot of Consul may have others, such as a script. */
const usedFields = (
  'HTTP Method Header Body DisableRedirects TCP TCPUseTLS UDP GRPC GRPCUseTLS H2PING H2PingUseTLS TLSServerName ' +
  'TLSSkipVerify Interval Timeout DeregisterCriticalServiceAfter PassingStatuses BodyContains'
).split(' ')

/** Undefined if the definition has nothing that servers can probe. */
export function externalTerms({ definition }: CheckData): Terms | undefined {
  const given = usedFields.flatMap((name) => (definition[name] ? [[name, definition[name]] as const] : []))
  try {
    const body = decodeBody(Buffer.from(JSON.stringify(Object.fromEntries(given))), readCheckBody)
    const intervalMs = Math.max(body.Interval || 30_000, intervalMsMin)
    const check = checkDefinition({ ...body, Interval: intervalMs }, '')
    return isNetworkAction(check.action) ? { action: check.action, ...rulesOf(check) } : undefined
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}
