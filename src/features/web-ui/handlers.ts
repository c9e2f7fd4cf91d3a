/** The endpoints below `/v1/internal/ui/` that Consul lacks. */
import { noteAllBelow } from '../../access/read-scopes.ts'
import { ownerOf, type Call } from '../../api/call.ts'
import { read, type RegistryContext } from '../../api/reading/registry-context.ts'
import { seesAuthorOf, seesNode, seesNodes, visibleRecordsBelow } from '../../api/reading/visibility.ts'
import { failure } from '../../base/failure.ts'
import { fairSemaphore, runSteps, type Steps } from '../../base/steps.ts'
import { encodeRows } from '../../consul-json/encode.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import { authorJson } from '../../state/author.ts'
import type { KeyEdit } from '../../state/reader.ts'
import { entriesOf } from './folder.ts'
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

export function listKeyChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const limit = limitOf(call)
  const access = call.rights.isListingRestricted ? 'list' : 'read'
  noteAllBelow(call.rights.authorizer, 'key', '')
  let isPartial = false
  function* newest(edits: Iterable<KeyEdit>, viewer?: Authorizer): Steps<KeyEdit[]> {
    const found: KeyEdit[] = []
    for (const edit of edits) {
      if (found.length === limit) break
      if (!viewer || viewer.allows('key', access, edit.key)) {
        const seesAuthor = !viewer || seesAuthorOf(edit.key, viewer)
        found.push(seesAuthor ? edit : { ...edit, author: undefined })
      } else isPartial = true
      yield
    }
    return found
  }
  return read(context, call, {
    query: context.registry.state.kvEdits(),
    form: `${limit} ${access}`,
    visible: {
      isOpenTo: (viewer) =>
        viewer.allowsAllBelow('key', access, '') && viewer.allowsAllBelow('acl', 'read', ''),
      partFor: async (edits, viewer) => runSteps(newest(edits, viewer)),
      lacksRows: () => isPartial,
    },
    encode: async (edits) => encodeRows(await runSteps(newest(edits), limit), editText),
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

function editText({ key, index, writtenAt, kind, author }: KeyEdit): string {
  const shown = { Index: index, Time: timeOfSeconds(writtenAt), Key: key, Kind: kind }
  return JSON.stringify({ ...shown, Author: author === undefined ? undefined : authorJson(author) })
}

function limitOf({ query }: Call): number {
  const text = query.first('limit') || String(pageSize.default)
  const limit = /^\d+$/.test(text) ? Number(text) : 0
  if (limit >= pageSize.min && limit <= pageSize.max) return limit
  const remedy = `use a whole number from ${pageSize.min} to ${pageSize.max}`
  throw failure('api.bad-request', { reason: `invalid limit ${JSON.stringify(text)}; ${remedy}` })
}
