import type { Metrics } from '../../domain/metrics.ts'
import type { GossipPool, MemberEvent } from '../../gossip/index.ts'
import { consulReleaseOf } from '../../base/version.ts'

export function measureMembers(metrics: Metrics, pool: GossipPool): void {
  const meters: Partial<Record<MemberEvent['kind'], { add(value: number): void }>> = {
    join: metrics.meter('serf.member.join'),
    failed: metrics.meter('serf.member.failed'),
    leave: metrics.meter('serf.member.left'),
  }
  pool.onEvent(({ kind }) => meters[kind]?.add(1))
  const alive = (areServers: boolean): number =>
    pool
      .members()
      .filter(({ status, tags }) => status === 'alive' && (tags['role'] === 'consul') === areServers).length
  metrics.gauge('memberlist.health.score', () => Number(pool.stats()['health_score']))
  metrics.gauge('members.servers', () => alive(true))
  const ifWhole = (count: () => number) => (): number | undefined =>
    pool.whole.isKnown() ? count() : undefined
  metrics.gauge(
    'members.clients',
    ifWhole(() => alive(false)),
  )
  metrics.gauge(
    'members.consul',
    ifWhole(
      () =>
        pool.members().filter(({ status, tags }) => status === 'alive' && consulReleaseOf(tags) !== undefined)
          .length,
    ),
  )
}

export function measureEvents(metrics: Metrics, pool: GossipPool): void {
  const events = metrics.meter('serf.events')
  pool.onUserEvent(() => events.add(1))
}
