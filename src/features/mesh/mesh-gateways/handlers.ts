/** Endpoints for the mesh gateway instances, the services behind them, and whether gateway modes are enabled. */
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { read, write, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll, type Visibility } from '../../../api/reading/visibility.ts'
import { readInstances } from '../../../api/v1/health.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { derivedQuery } from '../catalog/derived-query.ts'
import { allLinks } from '../catalog/links.ts'
import { areModesOn, pauseTable } from '../entries/gateway-modes.ts'
import { entriesOf, entryListQuery } from '../entries/table.ts'
import { endPause } from './pause.ts'

type Handler = (context: RegistryContext, call: Call) => Promise<ApiReply>

/** Rows as in `/v1/health/service/`. */
export const listGateways: Handler = (context, call) => {
  const { state } = context.registry
  const query = derivedQuery('mesh gateways', (use) => {
    const lists = use(state.meshGatewayNames())().map((name) => use(state.instances(name)))
    // Any service can take a gateway's name, and must not receive the gateway's traffic because of that.
    return () => lists.flatMap((list) => list().filter(({ service }) => service.kind === 'mesh-gateway'))
  })
  return readInstances(context, call, query)
}

const visibleNames: Visibility<readonly string[]> = {
  isOpenTo: (authorizer) => authorizer.allowsAllBelow('service', 'read', ''),
  partFor: (names, authorizer) => filterInSteps(names, (name) => authorizer.allows('service', 'read', name)),
}

/** The names with a proxy or a native instance, and those behind terminating gateways. */
export const listServices: Handler = (context, call) => {
  const { state } = context.registry
  const query = derivedQuery('mesh services', (use): (() => readonly string[]) => {
    const [names, gateways] = [use(state.serviceNames()), use(entryListQuery(state, 'terminating-gateway'))]
    return () => {
      const links = gateways().flatMap((entry) => allLinks(entry, names(), entriesOf(state)))
      return [...new Set([...names().inMesh, ...links.map(({ service }) => service)])].toSorted()
    }
  })
  return read(context, call, {
    cacheable: true,
    query,
    form: '',
    visible: visibleNames,
    encode: (names) => encodeRows(names, (name) => JSON.stringify(name)),
  })
}

export const readModes: Handler = (context, call) => {
  const { state } = context.registry
  return read(context, call, {
    cacheable: true,
    query: state.table(pauseTable).select('modes', () => areModesOn(state)),
    form: '',
    visible: visibleToAll,
    encode: (Enabled) => encodeJson({ Enabled }),
  })
}

export const switchModesOn: Handler = (context, { request, rights }) => {
  refuseForeign(request, context.registry.datacenter)
  return write(context, request, endPause, rights.author)
}
