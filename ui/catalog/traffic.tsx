/** Shows how the traffic of a service is divided, and changes that with overrides of weights. */
import type { Signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Instance, CatalogOverride, ServiceSplitterEntry } from '../../sdk/src/gen/api.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { isInDefault } from '../parts/addresses.ts'
import { percent, say, sentence, verbatim } from '../parts/language.tsx'
import { lazy } from '../parts/lazy.tsx'
import { useLatest } from './latest.ts'
import { LoadFailure } from './mesh-part.tsx'
import { OriginLine } from './origin.tsx'
import { removeOverride } from './overrides.tsx'
import { RoutingNotice, useDividingChain } from './routing-notice.tsx'
import { ShareRow } from './share-row.tsx'
import { byTag, sharesOf, sumOf, weightOf } from './shares.ts'
import { askForWeight, askToShift } from './weight-dialogs.tsx'

const SplitterCard = lazy(async () => (await import('../mesh/splitter.tsx')).SplitterCard, LoadFailure)
const SplitterButton = lazy(
  async () => (await import('../mesh/splitter.tsx')).SplitterButton,
  () => null,
)

/** Some services have a tag for each instance. */
const tagsShownMax = 8

export interface Traffic {
  readonly name: string
  readonly instances: Signal<readonly Instance[]>
  readonly shares: ReadonlyMap<Instance, number>
  readonly tags: ReadonlyMap<string, readonly Instance[]>
  /** All instances have the same weight. */
  readonly isEven: boolean
  readonly splitter: ServiceSplitterEntry | undefined
  readonly actions: Actions
}

export function useTraffic(name: string, found: readonly Instance[] | undefined, actions: Actions): Traffic {
  const all = found ?? []
  const instances = useLatest(all)
  const entry = useOptional(
    isInDefault() && request('GET /v1/config/{kind}/{name}', { path: { kind: 'service-splitter', name } }),
    2_000,
  ).value
  return useMemo(
    () => ({
      name,
      instances,
      shares: sharesOf(all),
      tags: byTag(all),
      isEven: new Set(all.map(({ Service }) => Service.Weights.Passing)).size <= 1,
      splitter: entry?.Kind === 'service-splitter' ? entry : undefined,
      actions,
    }),
    [name, found, entry, actions],
  )
}

export function ShiftButton({ traffic }: { traffic: Traffic }): ComponentChildren {
  const { name, splitter, tags, actions } = traffic
  const byWeights = tags.size > 0 ? () => askToShift(traffic) : undefined
  if (splitter) return <SplitterButton name={name} entry={splitter} actions={actions} byWeights={byWeights} />
  return byWeights && <button onClick={byWeights}>{say('shiftTraffic')}</button>
}

interface InstanceProps {
  readonly traffic: Traffic
  readonly instance: Instance
}

export function InstanceShare({ traffic: { name, shares }, instance }: InstanceProps): ComponentChildren {
  const chain = useDividingChain(name)
  const [share, weight] = [percent(shares.get(instance) ?? 0), weightOf(instance)]
  return (
    <span class="share">
      {chain ? say('weightIs', { weight }) : say('shareAndWeight', { share, weight })}
    </span>
  )
}

export function WeightButton({ traffic, instance }: InstanceProps): ComponentChildren {
  return <button onClick={() => askForWeight(traffic, instance)}>{say('setWeight')}</button>
}

interface CardProps {
  readonly traffic: Traffic
  readonly overrides: readonly CatalogOverride[]
}

export function TrafficCards({ traffic, overrides }: CardProps): ComponentChildren {
  return (
    <>
      {traffic.splitter && <SplitterCard name={traffic.name} entry={traffic.splitter} />}
      <WeightsCard traffic={traffic} overrides={overrides} />
    </>
  )
}

/** The share of each tag, while weights are overridden. */
function WeightsCard({
  traffic: { name, shares, tags, splitter, actions },
  overrides,
}: CardProps): ComponentChildren {
  const origins = overrides.flatMap(({ Origins, WithTag }) => (WithTag ? [] : (Origins['Weights'] ?? [])))
  const [latest] = origins.toSorted((a, b) => Date.parse(b.SetAt) - Date.parse(a.SetAt))
  if (!latest) return null
  const confirm = (): void =>
    actions.ask({
      title: say('resetWeights'),
      about: sentence('weightsReturn', { name }),
      name: say('resetWeights'),
      run: () => removeOverride({ ServiceName: name }, 'Weights'),
    })
  return (
    <section class="card traffic" aria-label={say('traffic')}>
      <div class="overrides">
        <div>
          <b>{say('weightsOverridden', { count: origins.length })}</b>
          <OriginLine origin={latest} />
        </div>
        <button onClick={confirm}>{say('resetWeights')}</button>
      </div>
      {tags.size > 0 && (
        <>
          <div>{splitter ? <b>{say('sharesOutsideMesh')}</b> : <RoutingNotice name={name} />}</div>
          <ul class="shares">
            {[...tags].slice(0, tagsShownMax).map(([tag, some]) => (
              <ShareRow key={tag} share={sumOf(some, shares)}>
                {verbatim(tag)}
              </ShareRow>
            ))}
          </ul>
        </>
      )}
    </section>
  )
}
