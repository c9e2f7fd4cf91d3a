/** Reports problems of the agent, the cluster and the user's token. */
import type { ComponentChildren } from 'preact'
import { useCluster } from '../data/cluster.ts'
import { foreignStatus, lostAt } from '../data/connection.ts'
import { requiredQueries } from '../data/live.ts'
import { classes } from '../parts/classes.ts'
import { say, sentence, timeOf, verbatim } from '../parts/language.tsx'
import { lazy } from '../parts/lazy.tsx'
import { hasLoginEnded, person } from '../parts/reader.ts'
import { secret } from '../parts/session.ts'
import { LoginLink, loginAddress } from '../parts/visibility.tsx'
import { useIsDatacenterUnknown } from './datacenters.tsx'

const RenewalBanner = lazy(
  async () => (await import('../access/renewal.tsx')).RenewalBanner,
  () => (
    <p class="notice banner">
      <LoginLink />
    </p>
  ),
)

const firstError = (status: 'denied' | 'failed'): string | undefined =>
  requiredQueries.value.find(({ state }) => state.value.status === status)?.state.value.error

/** Why the data may be old or read-only; undefined if all is well. `short` is shown in place of the leader. */
function useProblem(): { short?: string; about: ComponentChildren } | undefined {
  const cluster = useCluster()
  if (useIsDatacenterUnknown()) return undefined
  const agent = location.host
  if (lostAt.value) {
    const about =
      foreignStatus.value > 0
        ? sentence('apiNotPassed', { path: `${agent}/v1/`, status: String(foreignStatus.value) })
        : sentence('disconnectedSince', { agent, time: [timeOf(lostAt.value)] })
    return { short: say('disconnected'), about }
  }
  if (cluster.status === 'failed')
    return { short: say('noServer'), about: sentence('agentReports', { agent, reason: cluster.error }) }
  if (cluster.status === 'denied' || !cluster.isLoaded) return undefined
  if (!cluster.value?.Servers.some(({ Leader }) => Leader))
    return { short: say('noLeader'), about: say('writesFail') }
  const reason = firstError('failed')
  return reason ? { about: sentence('partMissing', { agent, reason }) } : undefined
}

export function Banner({ path }: { path: string }): ComponentChildren {
  const problem = useProblem()
  if (problem)
    return (
      <p class="notice banner" role="alert">
        {problem.about}
      </p>
    )
  return hasLoginEnded() && path !== 'access' && !path.startsWith('oidc') && <RenewalBanner />
}

/** The overview omits what the user may not see; other views report it. */
export function Denial(): ComponentChildren {
  const error = firstError('denied')
  return (
    error &&
    !hasLoginEnded() && (
      <p class="notice" role="alert">
        {verbatim(error)} <LoginLink />
      </p>
    )
  )
}

export function Leadership(): ComponentChildren {
  const cluster = useCluster()
  const problem = useProblem()?.short
  // The user's name links to the same view, and needs the space.
  if (cluster.status === 'denied')
    return (
      !person() && (
        <a class="leadership" href={loginAddress()}>
          {say(secret() === '' ? 'logInToSeeMore' : 'limitedView')}
        </a>
      )
    )
  const name = cluster.value?.Servers.find(({ Leader }) => Leader)?.Node
  return (
    <span class={classes('leadership', problem ? 'critical' : name && 'passing')} role="status">
      <i class="pulse" />
      <span>{problem ?? (name ? sentence('leads', { name }) : say('connecting'))}</span>
    </span>
  )
}
