/** A subject of the kind `reply` is a read of the API. Its rows are pieces of the text that the handler responds with. */
import type { CopiedRead } from '../../../api/reading/registry-context.ts'
import { errorReply } from '../../../api/replies.ts'
import { RegistryError } from '../../../base/failure.ts'
import { objectsIn } from '../../../consul-rpc/subscribe/rows.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query } from '../../../state/reader.ts'
import type { ReplyFrame } from '../protocol.ts'
import type { Reading, Source } from './sources.ts'

/** The agent sets these itself. */
const ownHeaders =
  /^X-Consul-(?:Index|Knownleader|Lastcontact|Effective-Consistency|Results-Filtered-By-Acls)$/

export function replySource(read: CopiedRead): Source {
  let query: Query<unknown> | undefined
  let rows: readonly string[] = []
  return {
    topics: () => query?.topics ?? [],
    // A handler may respond without a query, for example with an error.
    isPolled() {
      return query === undefined
    },
    isOpenTo: () => read.isPublic,
    // A handler may check any permission.
    audienceOf: ({ id }) => id,
    async read(_viewer, onRead): Promise<Reading> {
      const seen: { index?: number } = {}
      const onQuery = (asked: Query<unknown>): void => {
        query = asked
        seen.index = asked.run().index
        onRead()
      }
      const reply = await read.run(onQuery).catch((error: unknown) => {
        if (error instanceof RegistryError) return errorReply(error)
        throw error
      })
      const { index } = seen
      if (index === undefined) {
        query = undefined
        onRead()
      }
      if (reply.status === 403) return 'denied'
      if (index === undefined || ![200, 404].includes(reply.status)) return 'unknown'
      const { frame, pieces } = split(reply, rows)
      rows = pieces
      const isPartial = reply.headers['X-Consul-Results-Filtered-By-Acls'] !== undefined
      return { index, rows, marks: { ...(isPartial && { isPartial }), frame } }
    },
  }
}

/** A list of objects has one row per object, so that only changed rows are sent. An absent resource has no rows. */
function split(
  { status, headers: all, body }: ApiReply,
  known: readonly string[],
): { readonly frame: ReplyFrame; readonly pieces: readonly string[] } {
  const headers = Object.fromEntries(Object.entries(all).filter(([name]) => !ownHeaders.test(name)))
  const text = body.toString()
  if (status !== 200 || text === '""')
    return { frame: { status, headers, before: text, after: '' }, pieces: [] }
  if (text !== '[]' && !text.startsWith('[{')) {
    return { frame: { status, headers, before: '', after: '' }, pieces: [text] }
  }
  return { frame: { status, headers, before: '[', after: ']' }, pieces: objectsIn(text, known) }
}
