/** Who may call a service, and whom it may call. */
import type { ComponentChildren } from 'preact'
import type { Upstream } from '../../sdk/src/gen/api.ts'
import { useLiveAll } from '../data/live.ts'
import type { Calls } from '../graph/calls.ts'
import { HealthMark } from '../graph/wording.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { decider, servicesOf, type Decision, type Verdict } from './decision.ts'
import { ExplainButton, type Explain } from './explain.tsx'
import { chainRequest, current, useMatches } from './reads.ts'
import { Rows, Unknown } from './rows.tsx'
import { DecisionMark, PermissionList, linkTo } from './wording.tsx'

/** Each chain costs a request. The routing of further upstreams is shown as unknown. */
const chainsMax = 100

export interface CallsProps {
  readonly service: string
  /** Knows the health of the other services. */
  readonly calls: Calls | undefined
  readonly explain: Explain
}

/** A service, and the upstreams that lead to it. */
interface Target {
  readonly name: string
  readonly via: Set<string>
  isUnresolved?: boolean
}

export function Callers({ service, calls, explain }: CallsProps): ComponentChildren {
  const { source, intentions, policy } = useMatches('destination', service)
  if (!intentions) return <Unknown source={source} />
  const decide = decider(intentions, policy)
  const names = new Set(
    intentions.flatMap(({ SourceName: name, SourcePeer }) => (SourcePeer || name === '*' ? [] : name)),
  )
  const row = (name: string) => (
    <CallRow
      key={name}
      title={linkTo(name)}
      health={healthOf(calls, name)}
      decision={decide(name, service)}
      policy={policy}
    >
      <ExplainButton call={{ source: name, destination: service }} explain={explain} />
    </CallRow>
  )
  return (
    <Rows items={[...names]} row={row}>
      <CallRow
        title={say(names.size > 0 ? 'allOtherServices' : 'allServices')}
        decision={decide('*', service)}
        policy={policy}
      />
    </Rows>
  )
}

export function Callees({
  service,
  calls,
  explain,
  upstreams,
}: CallsProps & { upstreams: readonly Upstream[] }): ComponentChildren {
  const { source, intentions, policy } = useMatches('source', service)
  const targets = useTargets(upstreams.filter(isLocalService))
  const decide = decider(intentions ?? [], intentions ? policy : 'unknown')
  for (const { DestinationName: name } of intentions ?? []) {
    if (name !== '*' && !targets.has(name.toLowerCase()))
      targets.set(name.toLowerCase(), { name, via: new Set() })
  }
  const urgency = ({ name, via }: Target): number => {
    const vertex = calls?.named(name)
    const fails = decide(service, name).verdict === 'deny' || (vertex && calls?.lookOf(vertex) === 'critical')
    return via.size === 0 ? 0 : fails ? 2 : 1
  }
  const others = new Map(
    upstreams.filter((each) => !isLocalService(each)).map((each) => [each.DestinationName, each]),
  )
  const row = (target: Target) => (
    <CallRow
      key={target.name}
      title={linkTo(target.name)}
      health={healthOf(calls, target.name)}
      decision={decide(service, target.name)}
      policy={policy}
      target={target}
    >
      <ExplainButton
        call={{ source: service, destination: [...target.via][0] ?? target.name }}
        explain={explain}
      />
    </CallRow>
  )
  return (
    <>
      <Rows items={[...targets.values()].toSorted((a, b) => urgency(b) - urgency(a))} row={row}>
        {[...others].map(([name, upstream]) => (
          <ForeignRow key={name} upstream={upstream} />
        ))}
        <CallRow
          title={say(targets.size > 0 ? 'allOtherServices' : 'allServices')}
          decision={decide(service, '*')}
          policy={policy}
        />
      </Rows>
      {!intentions && <Unknown source={source} />}
    </>
  )
}

function healthOf(calls: Calls | undefined, name: string): ComponentChildren {
  const vertex = calls?.named(name)
  return calls && vertex && <HealthMark calls={calls} vertex={vertex} />
}

const isLocalService = ({ DestinationType, DestinationPeer }: Upstream): boolean =>
  DestinationType !== 'prepared_query' && !DestinationPeer

/** Follows upstreams to their services, by their names in lower case. */
function useTargets(upstreams: readonly Upstream[]): Map<string, Target> {
  const names = [...new Set(upstreams.map(({ DestinationName }) => DestinationName))].filter(
    (name) => name !== '*',
  )
  const chains = useLiveAll(names.slice(0, chainsMax).map(chainRequest), {
    isOptional: true,
    isPolled: true,
    intervalMs: 10_000,
  })
  const targets = new Map<string, Target>()
  for (const [at, upstream] of names.entries()) {
    const chain = current(chains[at])?.Chain
    for (const name of chain ? servicesOf(chain) : [upstream]) {
      const target = targets.getOrInsertComputed(name.toLowerCase(), () => ({ name, via: new Set() }))
      target.via.add(upstream)
      target.isUnresolved ||= !chain && chains[at]?.status !== 'pending'
    }
  }
  return targets
}

interface CallRowProps {
  readonly title: ComponentChildren
  readonly decision: Decision
  readonly policy: Verdict
  readonly health?: ComponentChildren
  readonly target?: Target
  readonly children?: ComponentChildren
}

function CallRow({ title, decision, policy, health, target, children }: CallRowProps): ComponentChildren {
  const { verdict, intention } = decision
  const via = [...(target?.via ?? [])]
  const cause = intention
    ? sentence('decidedBy', {
        intention: [verbatim(intention.SourceName), ' → ', verbatim(intention.DestinationName)],
      })
    : say('byDefault')
  return (
    <li>
      <div class="link call">
        <b>{title}</b>
        {health}
        <span class="how">
          <span class="tags">
            {via.map((name) => (
              <span key={name}>
                {name === target?.name ? say('upstream') : sentence('upstreamVia', { name })}
              </span>
            ))}
          </span>
          <DecisionMark verdict={verdict} />
          {verdict !== 'unknown' && <small>{cause}</small>}
        </span>
        {children}
        {via.length > 0 && verdict === 'deny' && <span class="why critical">{say('upstreamDenied')}</span>}
        {target?.isUnresolved && <span class="why">{say('upstreamUnresolved')}</span>}
        <PermissionList intention={intention} policy={policy} />
      </div>
    </li>
  )
}

/** An upstream whose target service the page cannot determine. */
function ForeignRow({ upstream }: { upstream: Upstream }): ComponentChildren {
  const { DestinationName: name, DestinationPeer: peer } = upstream
  return (
    <li>
      <div class="link call">
        <b>{peer ? sentence('ofPeer', { name, peer }) : verbatim(name)}</b>
        <span class="how">
          <span class="tags">
            <span>{say('upstream')}</span>
            {!peer && <span>{say('preparedQuery')}</span>}
          </span>
          <DecisionMark verdict="unknown" />
        </span>
      </div>
    </li>
  )
}
