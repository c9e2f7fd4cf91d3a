/** The `Status` of gateways and routes, with Consul's types and reasons. Pure. */
import { entryLabel, type ConfigEntry } from '../entries/entry.ts'
import type { ApiGateway, EntryReference, StatusCondition } from '../entries/kinds/api-gateway.ts'
import type { ApiRoute } from '../entries/kinds/api-routes.ts'
import { quoted } from '../entries/validation/rules.ts'
import { isRoute, type Bindings, type Fault } from './binding.ts'

/** The value of each condition type when there is no problem. */
const fine = {
  Accepted: { status: 'True', reason: 'Accepted', message: 'the entry can be used' },
  Bound: { status: 'True', reason: 'Bound', message: 'the gateway serves the route' },
  Conflicted: { status: 'False', reason: 'NoConflict', message: 'no routes compete for the listener' },
  ResolvedRefs: { status: 'True', reason: 'ResolvedRefs', message: 'the listener lacks no certificate' },
} as const

const wholeEntry: EntryReference = { kind: '', name: '', sectionName: '' }

function condition(
  type: keyof typeof fine,
  fault: Fault | undefined,
  resource = wholeEntry,
): StatusCondition {
  const healthy = fine[type]
  const said = fault ? { ...fault, status: healthy.status === 'True' ? 'False' : 'True' } : healthy
  return { type, ...said, resource, lastTransitionTime: undefined }
}

export const isFault = ({ type, status }: StatusCondition): boolean =>
  status === (type === 'Conflicted' ? 'True' : 'False')

/** Entries of other kinds stay as they are. */
export function withStatus(entry: ConfigEntry, bindings: Bindings): ConfigEntry {
  if (isRoute(entry)) return { ...entry, status: { conditions: ofRoute(entry, bindings) } }
  if (entry.kind !== 'api-gateway') return entry
  return { ...entry, status: { conditions: ofGateway(entry, bindings) } }
}

function ofRoute(route: ApiRoute, bindings: Bindings): StatusCondition[] {
  const broken = bindings.ruleFaultOf(route)
  const closed = broken && { ...broken, message: `some requests get 503, because ${broken.message}` }
  return [
    condition('Accepted', bindings.refusalOf(route)),
    ...route.parents.map((parent) => condition('Bound', bindings.faultAt(route, parent), parent)),
    ...(closed ? [condition('ResolvedRefs', closed)] : []),
  ]
}

function ofGateway(gateway: ApiGateway, bindings: Bindings): StatusCondition[] {
  const listeners = gateway.listeners.map((listener) => {
    const subject = `the listener ${quoted(listener.name)}`
    const absent = listener.tls.certificates.find((each) => !bindings.certificate(each))
    const rivalry = {
      reason: 'RouteConflict',
      message: `${subject} stays closed while it has several routes`,
    }
    return {
      resource: { kind: gateway.kind, name: gateway.name, sectionName: listener.name },
      conflict: bindings.hasConflict(gateway, listener) ? rivalry : undefined,
      missing: absent && {
        reason: 'InvalidCertificateRef',
        message: `${subject} names ${entryLabel(absent)}, which does not exist`,
      },
    }
  })
  const incomplete = listeners.find(({ missing }) => missing)?.missing
  return [
    condition('Accepted', incomplete && { ...incomplete, reason: 'InvalidCertificates' }),
    ...listeners.map(({ conflict, resource }) => condition('Conflicted', conflict, resource)),
    ...listeners.map(({ missing, resource }) => condition('ResolvedRefs', missing, resource)),
  ]
}
