/** Snapshots, each on a connection of its own: a request, and an archive in one direction. */
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { Cancellation } from '../base/cancellation.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import { Malformed } from '../formats/msgpack/malformed.ts'
import { RepeatableBody, keptBytesMax } from '../ports/repeatable-body.ts'
import { encodeValues, fieldsOf, numberOf, textOf, type Fields } from '../formats/msgpack/value.ts'
import type { ApiHandler, ApiReply } from '../ports/request.ts'
import { freshnessOf, queryOf } from './methods/method.ts'
import { ValueReader } from './value-reader.ts'

const requestBytesMax = 65_536
/** A connection on which nothing is sent for this long is closed. */
const silentMs = 60_000
const nothing = Buffer.alloc(0)
/** The number of this operation; the other one is 0. */
const restore = 1

/** Serves an agent's request, then closes the connection. Rejects if the connection breaks, or if the request is invalid. */
export async function serveSnapshot(socket: Socket, handler: ApiHandler): Promise<void> {
  // The agent marks the end of an archive by closing its half of the connection.
  socket.allowHalfOpen = true
  const cancellation = new Cancellation()
  socket.on('close', () => cancellation.cancel())
  socket.setTimeout(silentMs, () => socket.destroy())
  // Nothing is sent while a snapshot is being restored.
  socket.once('end', () => socket.setTimeout(0))
  const { args, archive } = await readRequest(socket)
  const isRestore = numberOf(args['Op']) === restore
  const token = textOf(args['Token'])
  const reply = await handler({
    method: isRestore ? 'PUT' : 'GET',
    namespace: defaultNamespace,
    path: '/v1/snapshot',
    query: queryOf({
      dc: textOf(args['Datacenter']),
      stale: args['AllowStale'] === true,
      // Consul's commands read the archive too, such as `snapshot inspect`.
      format: !isRestore && 'consul',
    }),
    headers: token === '' ? {} : { 'x-consul-token': token },
    body: nothing,
    ...(isRestore && { stream: new RepeatableBody(archive, keptBytesMax) }),
    cancellation,
  })
  socket.setTimeout(silentMs)
  // Agents read the response when they have sent the whole archive, even if it was rejected.
  await Promise.all([pipeline(Readable.from(bytesOf(reply)), socket), isRestore && skip(archive)])
}

async function* bytesOf(reply: ApiReply): AsyncGenerator<Buffer> {
  const hasFailed = reply.status >= 300
  yield encodeValues({ Error: hasFailed ? reply.body.toString() : '', ...freshnessOf(reply) })
  if (!hasFailed && reply.stream) yield* reply.stream
}

/** What an agent sends: the request, and after it the archive to restore. */
async function readRequest(
  socket: Socket,
): Promise<{ readonly args: Fields; readonly archive: AsyncIterator<Buffer> }> {
  const chunks = socket.iterator({ destroyOnReturn: false }) as AsyncIterableIterator<Buffer>
  const reader = new ValueReader(1)
  for (;;) {
    const { done, value: chunk } = await chunks.next()
    if (done) throw new Malformed('the snapshot request is incomplete')
    reader.add(chunk)
    const values = reader.next()
    if (values) return { args: fieldsOf(values[0]), archive: rest(reader.rest, chunks) }
    if (reader.rest.length > requestBytesMax) throw new Malformed('the snapshot request is too long')
  }
}

async function* rest(first: Buffer, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  if (first.length > 0) yield first
  yield* chunks
}

/** Reads and discards the rest of the archive. */
async function skip(archive: AsyncIterator<Buffer>): Promise<void> {
  while (!(await archive.next()).done);
}
