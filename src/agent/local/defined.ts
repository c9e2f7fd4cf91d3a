/** The services and checks that configuration files define. Pure. */
import type { CheckData, ServiceData } from '../../state/records.ts'
import type { ChecksConfig } from '../../config/checks.ts'
import type { PortRange } from '../../config/converters.ts'
import type { Definitions } from '../../config/definitions.ts'
import { mayRun } from './checks/check-terms.ts'
import { type HeldCheck, holdCheck, holdServiceChecks } from './checks/held-check.ts'
import { withOwnIds } from './checks/own-check-ids.ts'
import { placeSidecar } from './sidecars.ts'

const scriptsDisabled =
  "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or " +
  "'enable_local_script_checks' to true"

export interface Defined {
  /** The services by ID. If several have the same ID, the last one wins. */
  readonly services: ReadonlyMap<string, ServiceData>
  readonly checks: ReadonlyMap<string, HeldCheck>
}

/**
 * Lists the sidecars as services of their own. `present`: the services that the agent has. `savedPorts`: the
 * ports of sidecars before a restart, by ID. Throws as `placeSidecar` does.
 */
export function withSidecars(
  definitions: Definitions,
  present: ReadonlyMap<string, ServiceData>,
  range: PortRange | undefined,
  savedPorts: ReadonlyMap<string, number> = new Map(),
): Definitions {
  const taken = new Map(present)
  for (const { service, sidecar } of definitions.services) {
    taken.set(service.id, service)
    if (!sidecar) continue
    // Running proxies keep listening while the agent restarts. If ports followed the order of the files, a
    // sidecar that a reload has added could swap with another, and calls to both would fail.
    const { id, socketPath } = sidecar.service
    const port = sidecar.service.port || (socketPath ? undefined : savedPorts.get(id))
    if (port) taken.set(id, { ...sidecar.service, port })
  }
  const services = definitions.services.flatMap((each) => {
    if (!each.sidecar) return [each]
    const sidecar = placeSidecar({ token: each.token, ...each.sidecar }, taken, range)
    taken.set(sidecar.service.id, sidecar.service)
    return [each, sidecar]
  })
  return { ...definitions, services }
}

/** `registered`: checks registered over the API, which keep their IDs next to those defined for other services. */
export function hold(
  { services, checks }: Definitions,
  registered: ReadonlyMap<string, Pick<CheckData, 'serviceId'>>,
): Defined {
  const held = new Map<string, HeldCheck>()
  const taken = new Map(registered)
  const registrations = [
    ...services.map((each) => holdServiceChecks(each.service, each.checks)),
    ...checks.map((check) => [holdCheck(check)]),
  ]
  for (const registration of registrations) {
    for (const check of withOwnIds(registration, taken)) {
      held.set(check.data.id, check)
      taken.set(check.data.id, check.data)
    }
  }
  return { services: new Map(services.map(({ service }) => [service.id, service])), checks: held }
}

/** Why the definitions conflict with the registered services; undefined if they do not. */
export function definitionFault(
  { services, checks }: Defined,
  registered: ReadonlySet<string>,
  settings: ChecksConfig,
): string | undefined {
  for (const check of checks.values()) {
    const { data } = check
    if (!mayRun(settings, check, true)) return `Failed to register check '${data.id}': ${scriptsDisabled}`
    if (data.serviceId === '' || services.has(data.serviceId) || registered.has(data.serviceId)) continue
    return `Failed to register check '${data.id}': ServiceID "${data.serviceId}" does not exist`
  }
  return undefined
}
