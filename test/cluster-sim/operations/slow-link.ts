/** A client agent behind a slow link, whose application writes and reads a large value. */
import { describeReply } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import { propagationMs } from '../truth/disruptions.ts'
import { control, drawClient, fault, seconds } from './operation.ts'

const value = Buffer.alloc(500_000, 'x')
/** The other users of the host share the link. A second copy of the value would take more. */
const slowdownMax = 1.5

export const slowLinkOperations = {
  'slow-link': fault({
    draw: (dice) => ({ client: drawClient(dice), megabits: dice.pick([1, 1, 2, 5]) }),
    async perform(run, { client, megabits }, tell) {
      const { cluster, disruptions, world } = run
      await control([await cluster.find(client)], async (host) => {
        tell(`${host.name} writes and reads 500 kB over a link of ${megabits} Mbit/s`, host)
        const sinceMs = world.nowMs - propagationMs
        const undo = world.network.limitBandwidth([host.machine], megabits * 1e6)
        const end = disruptions.begin([host], { aftermathMs: propagationMs })
        const limitMs = (slowdownMax * 8 * value.length) / (megabits * 1_000) + 10 * run.settings.latencyMs
        for (const method of ['PUT', 'GET', 'DELETE']) {
          const [line, askedMs] = [`${method} /v1/kv/large?raw`, world.nowMs]
          const reply = await host.ask(line, {
            token: secrets.management,
            ...(method === 'PUT' && { body: value }),
          })
          const [tookMs, involved] = [world.nowMs - askedMs, [host, ...cluster.servers]]
          const isOnlyFault =
            disruptions.count([...involved, ...cluster.group, 'forwarding'], sinceMs) === 1 &&
            Math.max(cluster.electedMs, cluster.transferredMs) < sinceMs
          // With only a few receipts, the stamp expires during the upload, and the agent must send the value again.
          const mayRepeat = method === 'PUT' && run.settings.writeReceipts !== 'default'
          // If other users write often enough, the stamp of each further attempt expires too.
          if (mayRepeat && reply.status !== 200) break
          if (isOnlyFault && (reply.status !== 200 || (tookMs > limitMs && !mayRepeat)))
            run.fail(
              'waits-for-slow-link',
              `at ${host.name}, ${line} gets ${describeReply(reply).slice(0, 80)} after ${seconds(tookMs)}`,
              [host],
            )
        }
        undo()
        end()
      })
    },
  }),
}
