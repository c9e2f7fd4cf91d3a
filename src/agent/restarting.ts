/** A server that has set its data aside restarts in-process, so that no cache, watch or stream outlives the state it came from. */
import { isFailure } from '../base/failure.ts'
import type { AgentConfig } from '../config/config.ts'
import { reloaded as withReloaded } from '../config/reload.ts'
import type { RunningAgent, StartAgent } from './lifecycle.ts'

export function restarting(start: StartAgent): StartAgent {
  return async (config, log, reload) => {
    let agent = await start(config, log, reload)
    /** Resolves when a restart is over. */
    let running = Promise.resolve(agent)
    let reloaded: AgentConfig | undefined
    let isStopping = false

    const restart = async (): Promise<RunningAgent> => {
      await agent.stop()
      // The cluster key of the first start may have been replaced.
      agent = await start(reloaded ? withReloaded(config, reloaded) : config, log, reload)
      if (reloaded) await agent.reconfigure(reloaded)
      return agent
    }
    const untilEnded = async (): Promise<void> => {
      for (;;) {
        try {
          return await (
            await running
          ).ended
        } catch (error) {
          if (!isFailure(error, 'raft.diverged')) throw error
          if (isStopping || agent.isLeaving()) return
          running = restart()
        }
      }
    }
    const ended = untilEnded()
    ended.catch(() => {})
    return {
      ended,
      async reconfigure(next) {
        await (await running).reconfigure(next)
        reloaded = next
      },
      leave: async () => (await running).leave(),
      isLeaving: () => agent.isLeaving(),
      async stop(how) {
        isStopping = true
        // A start that failed has stopped its parts, and `ended` reports why.
        await running.catch(() => {})
        await agent.stop(how)
      },
    }
  }
}
