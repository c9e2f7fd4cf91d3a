/** What happens to tokens. */
import { rulesIn } from '../../support/test-namespace.ts'
import { tokenTtlMs } from '../cluster/config.ts'
import type { Host } from '../cluster/host.ts'
import { jsonOf } from '../cluster/http.ts'
import { accessorOf } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import { propagationMs } from '../truth/disruptions.ts'
import { drawDuration, drawTarget, fault, routine, seconds, startMs } from './operation.ts'

const needs = { hasAccessControl: true }
const expirationMs = 60_000
const reads = [
  '/v1/health/service/web',
  '/v1/health/service/web?stale',
  '/v1/health/service/web?cached',
  '/v1/kv/k/constant?cached',
  '/v1/kv/k/constant?stale',
]

export const tokenOperations = {
  'rotate-token': routine({
    needs,
    draw: (dice, settings) => ({ host: drawTarget(dice, settings), purpose: dice.pick(['agent', 'dns']) }),
    async perform(run, { host, purpose }, tell) {
      const agent = await run.cluster.find(host)
      const old = agent?.tokens[purpose]
      if (!agent || !old || !run.settings.hasAccessControl) return
      tell(`${agent.name} gets a new ${purpose} token, and the old one is deleted`, agent)
      // The new one takes a moment to reach the second datacenter.
      const end = run.disruptions.begin(agent.datacenter === 'west' ? [agent] : [], { aftermathMs: startMs })
      await run.tokens.replace(agent, purpose)
      await run.tokens.revoke(old)
      end()
    },
  }),

  'delete-token': fault({
    needs,
    draw: (dice, settings) => ({
      host: drawTarget(dice, settings),
      purpose: dice.pick(['agent', 'dns']),
      forMs: drawDuration(dice),
    }),
    async perform(run, { host, purpose, forMs }, tell) {
      const agent = await run.cluster.find(host)
      const old = agent?.tokens[purpose]
      if (!agent || !old || !run.settings.hasAccessControl) return
      tell(`the ${purpose} token of ${agent.name} is deleted, and replaced after ${seconds(forMs)}`, agent)
      const end = run.disruptions.begin([agent], { aftermathMs: startMs, keepsGossip: true })
      await run.tokens.revoke(old)
      await run.world.sleep(forMs)
      await run.tokens.replace(agent, purpose)
      end()
    },
  }),

  'revoke-reader': routine({
    needs,
    draw: (dice) => ({
      how: dice.pick(['deleted', 'deleted', 'narrowed', 'narrowed', 'expired']),
      afterMs: dice.pick([3_000, 12_000]),
    }),
    async perform(run, { how, afterMs }, tell) {
      if (!run.settings.hasAccessControl) return
      const lifeMs = how === 'expired' ? expirationMs : afterMs
      tell(`a program reads everywhere with a token that is ${how} after ${seconds(lifeMs)}`)
      await useAndRevoke(run, how, lifeMs)
    },
  }),
}

async function useAndRevoke(
  run: Run,
  how: 'deleted' | 'narrowed' | 'expired',
  lifeMs: number,
): Promise<void> {
  const { cluster, world, backups, disruptions } = run
  const [secret, beganMs] = [run.tokens.newSecret(), world.nowMs]
  const policy = {
    Name: `reader-${secret.slice(-4)}`,
    Rules: rulesIn(
      run.settings.namespace,
      ['service', 'node', 'key'].map((kind) => `${kind}_prefix "" { policy = "read" }`).join('\n'),
    ),
  }
  const created = await cluster.anyHost().ask('PUT /v1/acl/policy', { body: policy })
  const token = {
    SecretID: secret,
    AccessorID: accessorOf(secret),
    Policies: [{ Name: policy.Name }],
    ...(how === 'expired' && { ExpirationTTL: `${lifeMs}ms` }),
  }
  if (
    created.status !== 200 ||
    (await cluster.anyHost().ask('PUT /v1/acl/token', { body: token })).status !== 200
  )
    return
  let hasWorked = false
  const read = async (host: Host): Promise<void> => {
    if (await grantedRead(host, secret)) hasWorked = true
  }
  for (const untilMs = world.nowMs + lifeMs; world.nowMs < untilMs; await world.sleep(lifeMs / 3))
    for (const host of cluster.hosts) void read(host)
  if (!hasWorked && disruptions.isEverythingCalm(world.nowMs - beganMs))
    run.fail('authorized', 'a new token reads nothing at any agent')
  if (how === 'deleted') await run.tokens.revoke(secret)
  if (how === 'narrowed')
    await cluster.insist(
      `PUT /v1/acl/policy/${jsonOf<{ ID: string }>(created).ID}`,
      { body: { ...policy, Rules: '' } },
      /not found|cannot find/i,
    )

  const withinMs = tokenTtlMs + propagationMs
  for (let round = 0; round < 3; round++) {
    await world.sleep(withinMs)
    const isJudged = (host: Host): boolean =>
      disruptions.isConnected(host, 2 * withinMs) &&
      (how !== 'expired' || disruptions.isCalm('clocks', world.nowMs - beganMs))
    for (const host of cluster.hosts.filter(isJudged)) {
      const target = await grantedRead(host, secret)
      if (target && isJudged(host) && backups.rewoundMs < beganMs)
        run.fail('revoked', `at ${host.name}, ${target} still has data for the token that was ${how}`)
    }
  }
}

/** One of the reads that give data to the token. */
async function grantedRead(host: Host, token: string): Promise<string | undefined> {
  const answers = await Promise.all(
    reads.map((target) => host.get<unknown[]>(target, { token, timeoutMs: 3_000 })),
  )
  return reads.find((_, at) => answers[at]?.length)
}
