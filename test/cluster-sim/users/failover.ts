/** Judges every HTTP call by docs/failover.md. */
import type { Host } from '../cluster/host.ts'
import { describeReply, isFailure, type Reply, type Sending } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import { countJudgement } from '../truth/judgements.ts'
import { removalLine } from './removals.ts'

interface Call {
  readonly host: Host
  readonly line: string
  readonly sending: Sending
  readonly askedMs: number
  readonly reply: Reply
}

/** These times grow with `raft_multiplier`. */
const promisedMs = { killed: 500, silent: 1_500 }
const splitVoteMs = 300
const transferMs = 1_000
/** A server waits longer for a silent one in another datacenter. */
const remoteSilenceMs = 3_000
/** For the election, new connections and the retry. */
const networkTrips = 30

const covered = /^\w+ \/v1\/(kv\/|txn|session\/|catalog\/(?!override)|health\/|acl\/token$)/

/** Call it as a fault begins. If a server has failed, more calls follow while the others find out. */
export async function callDuringFailover({
  cluster,
  disruptions,
  world,
  settings,
  keys,
  creations,
}: Run): Promise<void> {
  for (const pauseMs of [60, 400]) {
    await world.sleep(pauseMs * settings.raftMultiplier)
    if (disruptions.failovers([...cluster.group], world.nowMs).length === 0) return
    for (const host of cluster.hosts.filter((each) => disruptions.isCalm(each, 0)))
      void Promise.all([
        keys.create(host),
        creations.create(host),
        host.ask('GET /v1/kv/k/constant', { token: secrets.programs }),
      ])
  }
}

export function judgeCall(run: Run, call: Call): void {
  const { cluster, disruptions, settings, world } = run
  const { host, line, sending, askedMs, reply } = call
  const tookMs = world.nowMs - askedMs
  const text = (): string =>
    `at ${host.name}, ${line} gets ${describeReply(reply)} after ${Math.round(tookMs)} ms`
  if (reply.headers['x-proconsul-error'] === 'raft.stamp-refused') run.fail('hides-stamps', text(), [host])
  if (!isCovered(call)) return
  const [how, second] = disruptions.failovers(cluster.voters('east'), askedMs)
  if (!how || !disruptions.isCalm(host, tookMs)) return
  const isExcused = second !== undefined || !isOnlyFault(run, call) || !canRetry(run, call)
  countJudgement(run.judgements.failover, isExcused)
  if (isExcused) return
  const remoteMs = host.datacenter === 'west' && how === 'silent' ? remoteSilenceMs : 0
  const limitMs =
    remoteMs + (promisedMs[how] + splitVoteMs) * settings.raftMultiplier + networkTrips * settings.latencyMs
  const hasGivenUp = Math.round(tookMs) >= (sending.timeoutMs ?? Infinity)
  if (tookMs > limitMs || (isFailure(reply) && !hasGivenUp)) run.fail('fails-over', text(), [host])
}

/** Other tokens may be invalid, and a request for `west` is lost with the server that routes it. */
function isCovered({ line, sending: { token = secrets.management } }: Call): boolean {
  if (token !== secrets.programs && token !== secrets.management) return false
  return (covered.test(line) || line.startsWith(removalLine)) && !/[?&](index=|dc=west)/.test(line)
}

/** Faults of other client agents and lost datagrams excuse nothing. */
function isOnlyFault({ cluster, disruptions, settings }: Run, { host, askedMs }: Call): boolean {
  const voters = cluster.voters('east')
  if (voters.length < 3 || cluster.isChanging) return false
  if (cluster.transferredMs > askedMs - transferMs * settings.raftMultiplier) return false
  const route = host.datacenter === 'west' ? (['wan', ...cluster.voters('west')] as const) : []
  return disruptions.count([...voters, ...route, 'forwarding'], askedMs) === 1
}

/** Reads need no stamps. */
function canRetry({ settings }: Run, { line }: Call): boolean {
  return line.startsWith('GET') || settings.writeReceipts === 'default'
}
