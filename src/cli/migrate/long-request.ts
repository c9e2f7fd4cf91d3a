/** A request that may take minutes, to an agent whose host may disappear without closing the connection. */
import { setInterval as every } from 'node:timers/promises'
import type { AgentApi, ApiCall } from '../agent-api.ts'
import { TransientCliError } from '../cli-error.ts'

/** Gives up after this many unanswered probes, sent at this interval. */
const silence = { everyMs: 10_000, questions: 6 }

/** Resolves with the body. Rejects with a `TransientCliError` if the agent no longer responds to other requests either. */
export async function longRequest(
  agent: AgentApi,
  call: Omit<ApiCall, 'accept' | 'signal'>,
  { everyMs, questions } = silence,
): Promise<Buffer> {
  const lost = new AbortController()
  const done = new AbortController()
  const watch = async (): Promise<void> => {
    let unanswered = 0
    for await (const _ of every(everyMs, undefined, { signal: done.signal })) {
      unanswered = (await agent.answers(AbortSignal.timeout(everyMs))) ? 0 : unanswered + 1
      if (unanswered === questions) return lost.abort()
    }
  }
  watch().catch(() => {})
  try {
    const { body } = await agent.sendTo({ ...call, signal: lost.signal })
    return body
  } catch (error) {
    if (!lost.signal.aborted) throw error
    throw new TransientCliError(`The agent at ${agent.address} is no longer responding`)
  } finally {
    done.abort()
  }
}
