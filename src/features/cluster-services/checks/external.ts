/** Reads the checks of external nodes, by the conventions of consul-esm. Pure. */
import { intervalMsMin, rulesOf } from '../../../agent/local/checks/held-check.ts'
import type { Condition } from '../../../domain/condition.ts'
import { RegistryError } from '../../../base/failure.ts'
import type { Steps } from '../../../base/steps.ts'
import { checkDefinition, readCheckBody } from '../../../consul-json/check-body.ts'
import { decodeBody } from '../../../records/decode.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { CheckData, CheckRecord, NodeData } from '../../../state/records.ts'
import { isNetworkAction } from '../guard.ts'
import type { CheckSpec } from '../instances.ts'

/** The metadata that marks a node as external. A node must have all of the pairs. */
export type Marker = Readonly<Record<string, string>>

export const isExternalNode = ({ meta }: NodeData, marker: Marker): boolean =>
  Object.entries(marker).every(([key, value]) => meta?.[key] === value)

/** A registration with other `NodeMeta` removes the marker, and the checks of the node then keep their status forever. */
export function isAbandoned(
  { catalog }: StateReader,
  { node, id, createIndex }: CheckRecord,
  marker: Marker,
): boolean {
  const [record, check] = [catalog.nodeRecord(node), catalog.check(node, id)]
  return (
    !!record &&
    !isExternalNode(record, marker) &&
    check?.createIndex === createIndex &&
    !!externalTerms(check)
  )
}

export function abandonedConditions(checks: readonly CheckRecord[], marker: Marker): readonly Condition[] {
  const [check] = checks
  if (!check) return []
  const pairs = Object.entries(marker).map((pair) => pair.join('='))
  const message =
    `checks keep their last status, because their node has lost the metadata ${pairs.join(', ')}: ${checks.length}, such as ` +
    `${JSON.stringify(check.id)} of ${JSON.stringify(check.node)}; register the node with that NodeMeta again`
  return [{ code: 'external-checks-stopped', message }]
}

/** Users can rename consul-esm's service, but not this check. */
const esmCheckName = 'Consul External Service Monitor Alive'

/** consul-esm divides the external nodes among its passing instances. */
export function* isEsmRunning(state: StateReader, nodes: readonly NodeData[]): Steps<boolean> {
  const isPassing = (checks: readonly CheckData[]): boolean =>
    checks.every(({ status }) => status === 'passing')
  const instances = state.instances('consul-esm').run().value
  if (instances.some(({ checks }) => isPassing(checks))) return true
  for (const [at, node] of nodes.entries()) {
    if (at % 16 === 0) yield
    const checks = state.registeredChecks(node.name).run().value
    const ownChecks = ({ serviceId }: CheckData): CheckData[] =>
      checks.filter((check) => check.serviceId === '' || check.serviceId === serviceId)
    if (checks.some((check) => check.name === esmCheckName && isPassing(ownChecks(check)))) return true
  }
  return false
}

/** A definition from a Consul snapshot may have other fields, such as a script. */
const usedFields = (
  'HTTP Method Header Body DisableRedirects TCP TCPUseTLS UDP GRPC GRPCUseTLS H2PING H2PingUseTLS TLSServerName ' +
  'TLSSkipVerify Interval Timeout DeregisterCriticalServiceAfter PassingStatuses BodyContains'
).split(' ')

/** Returns undefined if the definition contains nothing that servers can probe. */
export function externalTerms({ definition }: CheckData): CheckSpec | undefined {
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
