/** The health of all services, and the words for it. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Check, ServiceSummary, Timeline } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { useFailingCalls } from '../graph/graph-data.ts'
import { facts, firstFew } from '../history/names.tsx'
import { useTimelines } from '../history/timelines.ts'
import type { Actions } from '../parts/actions.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark, stateWord, toneOf } from '../parts/states.tsx'
import { outdatedNodes, type ConditionGroup } from './condition-groups.ts'
import { useConditions } from './condition-notices.tsx'
import { healthyOf, listedServices, totalOf, type Listed, type Rated } from './listed.ts'
import { failingChecks } from './members.ts'
import { failingCallsByService } from './needed-calls.ts'
import type { FailingCall, HiddenPart, ServiceVerdict } from './service-verdict.ts'

const serviceSummaries = request('GET /v1/internal/ui/services', { query: { health: true } })

export interface ServiceHealth {
  /** The same array until a response changes. */
  readonly services: readonly Listed[]
  /** Includes the timelines, because only they show that a service is gone or starting. */
  readonly isLoaded: boolean
  readonly summaries: Live<ServiceSummary[]>
  readonly sources: readonly Live<unknown>[]
}

/** Responses about instances do not show that a sidecar exists but is hidden. Only the summaries do. */
export function useHiddenParts(isNeeded: boolean): {
  parts: ReadonlyMap<string, HiddenPart>
  isLoaded: boolean
} {
  const { value, status, isUnanswered } = useOptional(isNeeded && serviceSummaries, 10_000)
  const parts = useMemo(
    () => new Map(value?.flatMap(({ Name, Hidden }) => (Hidden ? [[Name, Hidden] as const] : []))),
    [value],
  )
  return { parts, isLoaded: !isNeeded || value !== undefined || status !== 'pending' || isUnanswered }
}

export const useFailingChecks = (isNeeded = true): readonly Check[] | undefined =>
  useOptional(isNeeded && failingChecks, 2_000).value

/** Uses two blocking queries, unless `isPolled`. Polls the failing checks and the conditions if the caller does not have them. */
export function useServiceHealth(
  failing?: readonly Check[],
  conditions?: readonly ConditionGroup[],
  isPolled = false,
): ServiceHealth {
  const intervalMs = isPolled ? 10_000 : undefined
  const summaries = useLive(serviceSummaries, { isPolled, isQuiet: isPolled, intervalMs })
  const timelines = useTimelines({ of: 'services', gone: true }, intervalMs)
  const checks = useFailingChecks(!failing) ?? failing
  const polled = useConditions(undefined, !conditions)
  const outdated = outdatedNodes(conditions ?? polled)
  const graph = useFailingCalls().value
  const failingCalls = useMemo(() => graph && failingCallsByService(graph), [graph])
  const services = useMemo(
    () =>
      listedServices(summaries.value ?? [], timelines.all ?? [], checks ?? [], { outdated, failingCalls }),
    [summaries.value, timelines.all, checks, [...outdated].join(), failingCalls],
  )
  return {
    services,
    isLoaded: summaries.isLoaded && timelines.isLoaded,
    summaries,
    sources: [summaries, timelines.source],
  }
}

/** Why a service whose checks pass is not shown as passing. */
export function caveatOf({ basis }: ServiceVerdict): string | undefined {
  if (basis === 'calls') return say('hasFailingCalls')
  if (basis === 'hidden-instances') return say('instancesPartlyHidden')
  if (basis === 'hidden-proxies') return say('proxiesHidden')
  return basis === 'outdated' ? say('lastKnownPassing') : undefined
}

export const verdictWord = (verdict: ServiceVerdict): string => caveatOf(verdict) ?? stateWord(verdict.state)

export function VerdictMark({ verdict }: { verdict: ServiceVerdict }): ComponentChildren {
  return <StateMark state={verdict.state} label={verdictWord(verdict)} />
}

/** “Its calls to db are denied”. */
export function failingCallsText(calls: readonly FailingCall[]): ComponentChildren {
  return facts(
    [...Map.groupBy(calls, (call) => call.reason)].map(([why, alike]) =>
      sentence(why === 'denied' ? 'ownCallsDenied' : 'ownCallsUnanswered', {
        names: firstFew(alike.map(({ to }) => to)),
      }),
    ),
  )
}

/** “2 of 5 healthy”, coloured by the service's state. */
export function HealthyShare({
  service: { instances, state, Hidden },
  text = 'healthyOf',
}: {
  service: Pick<Rated, 'instances' | 'state' | 'Hidden'>
  text?: 'healthyOf' | 'proxiesHealthy'
}): ComponentChildren {
  const [healthy, count] = [healthyOf(instances), totalOf(instances)]
  const tone = Hidden && state === 'passing' ? 'unknown' : toneOf(state)
  if (count === 0) return <span class={tone}>{say('noInstance')}</span>
  // “2 of 2 healthy” would not explain why it is degraded.
  const onlyWarns = text === 'healthyOf' && healthy === count && instances.warning > 0
  return (
    <span class={tone}>
      {onlyWarns
        ? say('warningOf', { warning: instances.warning, count })
        : say(Hidden === 'instances' ? 'healthyOfVisible' : text, { healthy, count })}
    </span>
  )
}

export type Loss = NonNullable<Timeline['Gone']>

/** How the last instance of a service ended. */
export function lossOf({ Node: node, ServiceID: id, Cause, ExitCode, Output }: Loss): ComponentChildren {
  const name = sentence('serviceOnNode', { name: id, node })
  const detail = endingDetail(Output, ExitCode)
  const what = sentence(endingTexts[Cause], { name, count: 1 })
  return detail ? sentence('isNow', { name: what, state: detail }) : what
}

export const endingTexts = {
  crashed: 'hasCrashed',
  failing: 'leftFailing',
  'node-failed': 'leftWithNode',
  stopped: 'wasStopped',
  '': 'wasDeregistered',
} as const

/** Names the exit code, unless the output does. */
export function endingDetail(output: string, code: number | undefined): ComponentChildren {
  const [line = ''] = output.trim().split('\n')
  if (code === undefined || line.includes(`code ${code}`)) return verbatim(line)
  return facts([verbatim(line), say('exitCode', { code: String(code) })])
}

/** For a service that is gone. */
export function DismissButton({ name, actions }: { name: string; actions: Actions }): ComponentChildren {
  const confirm = (): void =>
    actions.ask({
      title: say('dismissService'),
      about: sentence('dismissalMeans', { name }),
      name: say('dismiss'),
      run: () => send(request('DELETE /v1/health/gone/{service}', { path: { service: name } })),
    })
  return (
    <button class="dismiss" onClick={confirm} aria-label={say('dismissName', { name })}>
      {say('dismiss')}
    </button>
  )
}
