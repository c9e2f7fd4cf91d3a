/** The endpoints below `/v1/internal/ui/` that Consul lacks. */
import { noteAllBelow } from '../../access/read-scopes.ts'
import { ownerOf, type Call } from '../../api/call.ts'
import { read, type RegistryContext } from '../../api/reading/registry-context.ts'
import { seesNode, seesNodes, visibleRecordsBelow } from '../../api/reading/visibility.ts'
import { fairSemaphore, runSteps, type Steps } from '../../base/steps.ts'
import { encodeRows } from '../../consul-json/encode.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { KeyEdit } from '../../state/reader.ts'
import { wholeNumber } from '../history/parameters.ts'
import { beginningHeader, searchOf } from '../history/search.ts'
import { entriesOf } from './folder.ts'
import { accessToNames, editJson, shownEdit } from './key-edits.ts'
import { elections, type Election } from './tables.ts'

const pageSize = { default: 100, min: 1, max: 10_000 }

export function listLeaders(context: RegistryContext, call: Call): Promise<ApiReply> {
  const text = ({ node, time, modifyIndex }: Election): string =>
    JSON.stringify({ Index: modifyIndex, Time: timeOfSeconds(time), Node: node })
  return read(context, call, {
    query: context.registry.state.table(elections).all(),
    form: '',
    visible: {
      isOpenTo: seesNodes,
      partFor(all, viewer) {
        const shown = all.filter(({ node }) => seesNode(viewer, node))
        return shown.length === all.length ? all : shown
      },
    },
    encode: (all) =>
      encodeRows(
        all.toSorted((a, b) => b.id - a.id),
        text,
      ),
  })
}

export async function listNamespaces(context: RegistryContext, call: Call): Promise<ApiReply> {
  return (await import('./list-namespaces.ts')).listNamespaces(context, call)
}

export async function listPeers(context: RegistryContext, call: Call): Promise<ApiReply> {
  return (await import('./list-peers.ts')).listPeers(context, call)
}

export async function listChangesBefore(context: RegistryContext, call: Call): Promise<ApiReply> {
  return (await import('./changes-before.ts')).listChangesBefore(context, call)
}

export function listKeyChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query, rights } = call
  const limit = wholeNumber(query, 'limit', pageSize) ?? pageSize.default
  const search = searchOf(query)
  const access = accessToNames(rights)
  noteAllBelow(rights.authorizer, 'key', '')
  let isPartial = false
  function* newest(edits: Iterable<KeyEdit>, viewer?: Authorizer): Steps<KeyEdit[]> {
    const found: KeyEdit[] = []
    for (const each of edits) {
      if (found.length === limit) break
      // Only what the viewer sees is searched, or a search would reveal hidden names and authors.
      const edit = shownEdit(each, rights, viewer)
      isPartial ||= !edit
      if (edit && search.finds(() => [edit.key, edit.kind, edit.author])) found.push(edit)
      yield
    }
    return found
  }
  return read(context, call, {
    query: context.registry.state.kvEdits(),
    form: `${limit} ${access} ${search.form}`,
    visible: {
      isOpenTo: (viewer) =>
        viewer.allowsAllBelow('key', access, '') && viewer.allowsAllBelow('acl', 'read', ''),
      partFor: async (edits, viewer) => runSteps(newest(edits, viewer)),
      lacksRows: () => isPartial,
    },
    headers: () => beginningHeader(context.registry.state.oldestVersionAt),
    encode: async (edits) =>
      encodeRows(await runSteps(newest(edits)), (edit) => JSON.stringify(editJson(edit))),
  })
}

const inTurn = fairSemaphore()

export function readFolder(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state } = context.registry
  const { query, rights } = call
  const prefix = query.first('prefix') ?? ''
  noteAllBelow(rights.authorizer, 'key', prefix)
  return read(context, call, {
    query: state.kvList(prefix),
    form: 'folder',
    ...(rights.isListingRestricted && {
      permission: () => ({ resource: 'key', access: 'list', name: prefix }),
    }),
    visible: visibleRecordsBelow(prefix),
    encode: (records) =>
      inTurn(ownerOf(call), async () => {
        const entries = await runSteps(entriesOf(prefix, records, state.kvEdits().run().value))
        return encodeRows(entries, (entry) => JSON.stringify(entry))
      }),
  })
}
