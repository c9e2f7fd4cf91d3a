/** Streams the log of an agent. */
import type { ApiReply } from '../../ports/request.ts'
import type { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import type { LogFeed, LogOptions } from '../../base/logger.ts'
import type { AgentContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { textReply } from '../replies.ts'
import { whileAllowed } from '../rights.ts'

const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const
/** A client that is slower than the log misses lines, and is told how many. */
const waitingLinesMax = 1_024

/** New log lines until the client disconnects. */
export function monitor({ logFeed }: AgentContext, { query, request, rights }: Call): ApiReply {
  const asked = query.first('loglevel') || 'info'
  const level = levels.find((known) => known === asked.toLowerCase().replace(/^err$/, 'error'))
  if (!level) throw failure('api.bad-request', { reason: `Unknown log level: ${asked}` })
  const options = { level, json: query.has('logjson') }
  return {
    ...textReply(200, ''),
    stream: whileAllowed(rights, linesOf(logFeed, options, request.cancellation)),
  }
}

async function* linesOf(
  feed: LogFeed,
  options: LogOptions,
  cancellation: Cancellation,
): AsyncGenerator<Buffer> {
  let waiting: string[] = []
  let missed = 0
  let wake = (): void => {}
  const unfollow = feed.follow(options, (line) => {
    if (waiting.length < waitingLinesMax) waiting.push(line)
    else missed += 1
    wake()
  })
  const forget = cancellation.onCancel(() => wake())
  try {
    while (!cancellation.cancelled) {
      if (waiting.length === 0) await new Promise<void>((resolve) => (wake = resolve))
      if (missed > 0) waiting.push(missingLine(missed, options))
      const lines = waiting.join('')
      waiting = []
      missed = 0
      if (lines !== '') yield Buffer.from(lines)
    }
  } finally {
    forget()
    unfollow()
  }
}

function missingLine(count: number, { json }: LogOptions): string {
  const sentence = `${count} lines were dropped because they were not read fast enough`
  return `${json ? JSON.stringify({ '@level': 'warn', '@message': sentence }) : sentence}\n`
}
