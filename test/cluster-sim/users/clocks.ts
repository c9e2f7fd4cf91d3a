/** Judges what a cluster does about wrong clocks. */
import type { Host } from '../cluster/host.ts'
import { accessorOf } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'

const code = 'clock-differs'
/** A leader pauses this long between two handovers, and a server may keep a comparison of the clocks as long. */
const handoverPauseMs = 35_000
/** A server notices a jump of its clock within a second. */
const noticeMs = 7_000

/** No fault of the network, a disk or a process may look like a wrong clock. */
export function watchClocks(run: Run): void {
  run.every(10_000, async () => {
    for (const server of run.cluster.servers) {
      const message = run.hasHappened('clock-jump') ? undefined : (await server.conditions())?.[code]
      if (message && !run.hasHappened('clock-jump'))
        run.fail('true-time', `all clocks are right, but ${server.name} says: ${message}`, [server])
    }
  })
}

/** The majority of the servers can outvote this one, and nothing else has disturbed a server since then. */
function isOutvoted({ cluster, disruptions }: Run, host: Host, sinceMs: number): boolean {
  const { servers } = cluster
  return (
    servers.length >= 3 &&
    servers.includes(host) &&
    !cluster.isChanging &&
    cluster.serverStartsMs.every((startMs) => startMs < sinceMs) &&
    disruptions.count([...cluster.group, 'clocks'], sinceMs) === 1
  )
}

/** Call it while the clock of the host is still wrong. */
export async function judgeWrongClock(run: Run, host: Host, jumpedMs: number): Promise<void> {
  const isJudged = (): boolean => isOutvoted(run, host, jumpedMs - handoverPauseMs)
  if (run.world.nowMs < jumpedMs + noticeMs || !isJudged()) return
  const [conditions, leader] = await Promise.all([host.conditions(), run.cluster.find('leader')])
  if (!isJudged()) return
  if (conditions && !conditions[code])
    run.fail('has-condition', `${host.name} has a wrong clock, but not the condition ${code}`, [host])
  // An operator may have just given it the leadership.
  if (leader === host && !run.hasHappened('transfer-leadership'))
    run.fail('true-time', `${host.name} has a wrong clock, and still leads`, [host])
}

/** Writes records that last longer than any run. The returned function checks, after the jump, that they still exist. */
export async function writeTimedRecords(run: Run, host: Host): Promise<() => Promise<void>> {
  const { cluster, settings, world } = run
  const [secret, beganMs] = [run.tokens.newSecret(), world.nowMs]
  const [service, accessor] = [`timed-${secret.slice(-4)}`, accessorOf(secret)]
  const write = async (line: string, body: object): Promise<boolean> =>
    cluster.servers.includes(host) && (await host.ask(line, { body, timeoutMs: 1_000 })).status === 200
  const hasSilence = await write('PUT /v1/health/silence', { Service: service, Reason: 'timed', TTL: '50m' })
  const token = { SecretID: secret, AccessorID: accessor, ExpirationTTL: '50m' }
  const hasToken = settings.hasAccessControl && (await write('PUT /v1/acl/token', token))
  return async () => {
    const silences = hasSilence
      ? await host.get<unknown[]>(`/v1/health/silences?service=${service}`)
      : undefined
    const tokens = hasToken ? await host.get<{ AccessorID: string }[]>('/v1/acl/tokens') : undefined
    if (!isOutvoted(run, host, beganMs - handoverPauseMs)) return
    if (silences?.length === 0) run.fail('true-time', 'a silence of 50 minutes has ended', [host])
    if (tokens?.every(({ AccessorID }) => AccessorID !== accessor))
      run.fail('true-time', 'a token of 50 minutes was deleted', [host])
  }
}

/** Each new silence makes the leader look for those that have ended, before it can hand over. */
export function triggerExpiry(host: Host): void {
  void host.ask('PUT /v1/health/silence', { body: { Service: 'timed', Reason: 'brief', TTL: '1s' } })
}

/** Waits for new leaves, as a proxy does. With a wrong clock, the agent must back off. */
export async function followLeaf(run: Run, host: Host, forMs: number): Promise<void> {
  const { world } = run
  const indexes = new Set<string>()
  let index = '0'
  for (const untilMs = world.nowMs + forMs; world.nowMs < untilMs; await world.sleep(200)) {
    const { status, headers } = await host.ask(
      `GET /v1/agent/connect/ca/leaf/timed?index=${index}&wait=5s${run.settings.namespace ? '&ns=default' : ''}`,
    )
    if (status === 200) indexes.add((index = String(headers['x-consul-index'])))
    else await world.sleep(2_000)
  }
  if (indexes.size > 20 + forMs / 2_000)
    run.fail('no-crash', `${host.name} spins: it got ${indexes.size} leaves for one service`, [host])
}
