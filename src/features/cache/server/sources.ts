/** The query behind each subject, and what a token may see of it. Both are those of the matching endpoint. */
import { noteAllBelow, noteInstances, noteName } from '../../../access/read-scopes.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import {
  visibleChecks,
  visibleInstances,
  visibleNodes,
  visibleOnNode,
  visibleRecordsBelow,
  visibleTags,
  visibleToAll,
  type Visibility,
} from '../../../api/reading/visibility.ts'
import type { Rights } from '../../../api/rights.ts'
import { refuseBadKey } from '../../../api/v1/kv.ts'
import { parseStatus } from '../../../consul-json/check.ts'
import type { Query } from '../../../state/reader.ts'
import { kindOf, nameOf, type Marks, type Subject } from '../protocol.ts'

export interface Source<T = unknown> {
  /** It has pages if the list is too long to create at once. */
  readonly query: Query<T> & { pages?(): Iterable<unknown> | undefined }
  readonly visible: Visibility<T>
}

type Refusal = NonNullable<Marks['refused']>

const noRows: Source = {
  query: { key: '', topics: [], run: () => ({ index: 1, value: [] }) },
  visible: visibleToAll,
}

const source = <T>(query: Source<T>['query'], visible: Visibility<T>): Source => ({ query, visible })

/** Also tells trial mode what the token reads. */
export function sourceOf(context: RegistryContext, subject: Subject, rights: Rights): Source | Refusal {
  const { state } = context.registry
  const { authorizer } = rights
  const name = nameOf(subject)
  switch (kindOf(subject)) {
    case 'service':
      noteInstances(authorizer, name)
      return source(state.instances(name), visibleInstances)
    case 'service-checks':
      noteInstances(authorizer, name)
      return source(state.serviceChecks(name), visibleChecks)
    case 'services':
      noteInstances(authorizer)
      return source(state.services(), visibleTags(state))
    case 'node':
      noteName(authorizer, 'node', name)
      return source(state.node(name), visibleOnNode())
    case 'node-checks':
      noteName(authorizer, 'node', name)
      return source(state.nodeChecks(name), visibleChecks)
    case 'nodes':
      noteAllBelow(authorizer, 'node')
      return source(state.nodes(), visibleNodes)
    case 'checks': {
      noteInstances(authorizer)
      const status = name === 'any' ? name : parseStatus(name.toLowerCase())
      return status ? source(state.checksInState(status), visibleChecks) : 'unknown'
    }
    case 'key':
      if (!isValidKey(context, name)) return 'unknown'
      return rights.allows('key', 'read', name) ? source(state.kv(name), visibleToAll) : 'denied'
    case 'prefix':
      if (!isValidKey(context, name)) return 'unknown'
      noteAllBelow(authorizer, 'key', name)
      if (rights.isListingRestricted && !rights.allows('key', 'list', name)) return 'denied'
      return source(state.kvList(name), visibleRecordsBelow(name))
    case 'rights':
      return noRows
    default:
      // The agent has a newer release.
      return 'unknown'
  }
}

function isValidKey(context: RegistryContext, key: string): boolean {
  try {
    refuseBadKey(context, key)
    return true
  } catch {
    return false
  }
}
