/** `/v1/exported-services`: the entry `exported-services` by service, with `*` resolved. */
import type { Call } from '../../../api/call.ts'
import { read } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { encodeJson } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import type { MeshContext } from '../entries/primary.ts'
import { entryQuery } from '../entries/table.ts'
import { primaryDatacenterHeader } from './routes.ts'

interface Exported {
  readonly Service: string
  readonly Consumers: { readonly Peers: readonly string[] }
}

export function listExported(context: MeshContext, call: Call): Promise<ApiReply> {
  const { primaryDatacenter, registry } = context
  const isPrimary = primaryDatacenter === registry.datacenter
  return read<readonly Exported[]>(context, call, {
    query: exportedQuery(context.registry.state),
    form: '',
    visible: visibleToAll,
    // Release 0.3.0 gave everyone the empty list.
    permission: ({ value }) =>
      value.length > 0 ? { resource: 'mesh', access: 'read', name: '' } : undefined,
    headers: () => (isPrimary ? {} : { [primaryDatacenterHeader]: primaryDatacenter }),
    encode: encodeJson,
  })
}

function exportedQuery(state: StateReader): Query<readonly Exported[]> {
  const [entry, catalog] = [entryQuery(state, 'exported-services', 'default'), state.serviceNames()]
  return {
    key: 'exported-services',
    topics: [...entry.topics, ...catalog.topics],
    run() {
      const { index, value } = entry.run()
      const listed = Map.groupBy(value?.services ?? [], ({ name }) => name)
      const all = listed.has('*') ? catalog.run() : undefined
      const { plain = [], inMesh = [] } = all?.value ?? {}
      const registered = [...plain, ...inMesh].filter((name) => name !== 'consul')
      const names = new Set([...listed.keys(), ...registered].filter((name) => name !== '*'))
      const exported = [...names].toSorted().map((Service) => {
        const consumers = [Service, '*']
          .flatMap((name) => listed.get(name) ?? [])
          .flatMap((each) => each.consumers)
        return { Service, Consumers: { Peers: [...new Set(consumers.map(({ peer }) => peer))].toSorted() } }
      })
      return { index: Math.max(index, all?.index ?? 0), value: exported }
    },
  }
}
