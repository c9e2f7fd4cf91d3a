/** A single request to another server and its response, on a separate connection. Both are opaque to Raft. */
import type { Frame, Frame__Output } from '../../gen/proconsul/raft/v1/Frame.ts'
import { OutgoingStream, type SecuredTarget } from '../../rpc/outgoing-stream.ts'
import { raftService } from './service.ts'

const timeoutMs = 3_000

/** Resolves with undefined if the server does not answer in time. */
export function ask(
  target: SecuredTarget & { readonly metadata: Readonly<Record<string, string>> },
  question: Buffer,
): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const end = (answer?: Buffer): void => {
      clearTimeout(timer)
      stream.close()
      resolve(answer)
    }
    const stream = new OutgoingStream<Frame, Frame__Output>(
      { ...target, method: raftService.Ask, openTimeoutMs: timeoutMs },
      { onOpen: () => {}, onMessage: ({ messages }) => end(messages), onEnd: () => end() },
    )
    const timer = setTimeout(end, timeoutMs)
    stream.write({ messages: question })
  })
}
