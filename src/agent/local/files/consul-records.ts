/** Services and checks in the format of Consul agents on disk. A string result explains why a record cannot be imported. Pure. */
import { checkDefinition, readCheckBody } from '../../../consul-json/check-body.ts'
import type { LocalService } from '../sidecars.ts'
import { readService } from '../../../consul-json/service.ts'
import { readStatus } from '../../../consul-json/check.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { maintenanceCheckId } from '../../../domain/check-ids.ts'
import { type HeldCheck, holdCheck, holdMaintenance } from '../checks/held-check.ts'
import type { CheckState } from './state-journal.ts'

type Json = Readonly<Record<string, unknown>>

/** Our own files have these fields too. */
export function readSavedService({ Service, LocallyRegisteredAsSidecar }: Json): LocalService | undefined {
  const service = readService(Service)
  return service && LocallyRegisteredAsSidecar === true ? { ...service, isSidecar: true } : service
}

export function readConsulService(json: Json): LocalService | string {
  const service = readSavedService(json)
  if (!service) return 'it contains no service'
  return strangeness(membersOf(json['Service'])) ?? service
}

export function readConsulCheck({ Check, ChkType }: Json): HeldCheck | string {
  const check = membersOf(Check)
  const [id, serviceId, notes] = [text(check['CheckID']), text(check['ServiceID']), text(check['Notes'])]
  if (id === '') return 'it contains no check'
  if (id === maintenanceCheckId(serviceId || undefined)) return holdMaintenance(serviceId || undefined, notes)
  const strange = strangeness(check)
  if (strange !== undefined) return strange
  // This agent assigns its own ports to the checks that a proxy exposes.
  const { ProxyHTTP: _http, ProxyGRPC: _grpc, ...type } = membersOf(ChkType)
  try {
    // The file has the status at registration. The current one comes from the catalog or the first run.
    const definition = checkDefinition(readCheckBody({ ...type, Status: '' }, ''), '')
    return holdCheck({ ...definition, id, name: text(check['Name']), notes, serviceId })
  } catch (error) {
    return (error as Error).message
  }
}

/** The last result of a TTL check. */
export function readConsulState({ CheckID, Status, Output, Expires }: Json): CheckState {
  const ttlEndsAtMs = Number(Expires) * 1_000 || 0
  return { id: text(CheckID), status: readStatus(Status), output: text(Output), ttlEndsAtMs }
}

function strangeness(record: Json): string | undefined {
  const field = ['Namespace', 'Partition'].find((name) => !['', 'default'].includes(text(record[name])))
  return field && `it is in the ${field.toLowerCase()} "${text(record[field])}", and there is only one`
}
