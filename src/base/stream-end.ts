/**
 * Observes the end of a stream. An async generator with `yield*` would do the same, but keeps several promises
 * alive while it waits for a chunk. A server has thousands of streams that get one chunk a second, so the
 * garbage collector copies all of those promises.
 */

/** `abandoned`: the reader has stopped early. */
export type StreamEnd = 'complete' | 'abandoned' | { readonly error: unknown }

/** What `onEnd` throws reaches the reader. It runs again if the reader goes on after the end. */
export function observeEnd<Chunk>(
  stream: AsyncIterable<Chunk>,
  onEnd: (end: StreamEnd) => void,
): AsyncIterable<Chunk> {
  const pass = (result: IteratorResult<Chunk>): IteratorResult<Chunk> => {
    if (result.done) onEnd('complete')
    return result
  }
  const fail = (error: unknown): never => {
    onEnd({ error })
    throw error
  }
  return {
    [Symbol.asyncIterator]() {
      const source = stream[Symbol.asyncIterator]()
      return {
        next: () => source.next().then(pass, fail),
        // Node.js throws the error of a destroyed stream into its source, as when a client aborts a snapshot's download.
        async throw(error: unknown) {
          await source.return?.().catch(fail)
          return fail(error)
        },
        async return() {
          await source.return?.().catch(fail)
          onEnd('abandoned')
          return { done: true, value: undefined }
        },
      }
    },
  }
}
