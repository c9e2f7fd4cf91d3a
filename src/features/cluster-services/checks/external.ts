/** Reads the checks of external nodes, by the conventions of consul-esm. Pure. */
import { intervalMsMin, rulesOf } from '../../../agent/local/checks/held-check.ts'
import { RegistryError } from '../../../base/failure.ts'
import { checkDefinition, readCheckBody } from '../../../consul-json/check-body.ts'
import { decodeBody } from '../../../records/decode.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { CheckData, NodeData } from '../../../state/records.ts'
import { isNetworkAction } from '../guard.ts'
import type { Terms } from '../instances.ts'

export const isExternalNode = ({ meta }: NodeData): boolean => meta?.['external-node'] === 'true'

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
