import type { ApiReply } from '../../ports/request.ts'
import type { Query } from '../../state/reader.ts'
import type { Call } from '../call.ts'
import { read, type ReadContext } from './registry-context.ts'
import { visibleToAll } from './visibility.ts'

/** Waits as any read does, and returns its headers. For a body that changes without an index, and so may not be cached. */
export async function waitFor(
  context: ReadContext,
  call: Call,
  query: Query<unknown>,
): Promise<ApiReply['headers']> {
  const reply = await read(context, call, { query, form: '', visible: visibleToAll, encode: () => undefined })
  return reply.headers
}
