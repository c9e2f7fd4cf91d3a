/** The traffic shares of a service's splitter, and the dialog that changes them. */
import { signal, type Signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import type { DiscoveryChain, Instance, ServiceSplitterEntry, Split } from '../../sdk/src/gen/api.ts'
import { ShareRow } from '../catalog/share-row.tsx'
import { useLiveAll, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { entryLink } from '../parts/addresses.ts'
import { countChecks, worst } from '../parts/counts.ts'
import { percent, say, sentence, verbatim } from '../parts/language.tsx'
import { isPartial } from '../parts/visibility.tsx'
import { fullName, idOf, textOf } from './entry-text.ts'
import { chainRequest, current } from './reads.ts'
import { WriteWarnings, putEntry } from './writes.tsx'

/** Each count costs a request. */
const countedMax = 12

interface SplitterProps {
  readonly name: string
  readonly entry: ServiceSplitterEntry
}

interface ResolvedSplit {
  readonly title: string
  readonly weight: number
  /** How many instances can take calls, if that is known. */
  readonly usable?: number | undefined
  readonly hasFailover?: boolean
}

const useChain = (name: string): DiscoveryChain | undefined =>
  current(useOptional(chainRequest(name), 2_000))?.Chain

/** The splits of the requests that no route takes, after inner splitters and redirects. */
function useSplits(name: string): readonly ResolvedSplit[] {
  const chain = useChain(name)
  const start = chain?.Nodes[chain.StartNode]
  const last = start?.Routes?.at(-1)
  const splits = ((last ? chain?.Nodes[last.NextNode] : start)?.Splits ?? []).flatMap(
    ({ Weight: weight = 0, NextNode }) => {
      const resolver = chain?.Nodes[NextNode]?.Resolver
      const target = chain?.Targets[resolver?.Target ?? '']
      return target ? { weight, target, hasFailover: Boolean(resolver?.Failover?.Targets.length) } : []
    },
  )
  const counted = splits
    .map(({ target }) => target)
    .filter(({ Datacenter }) => Datacenter === chain?.Datacenter)
    .slice(0, countedMax)
  const instances = useLiveAll(
    counted.map(({ Service: service, Subset }) =>
      request('GET /v1/health/service/{service}', { path: { service }, query: { filter: Subset?.Filter } }),
    ),
    { isOptional: true, isPolled: true, intervalMs: 3_000 },
  )
  return splits.map(({ target, ...split }) => ({
    ...split,
    title: titleOf(name, target),
    usable: countUsable(instances[counted.indexOf(target)], target.Subset?.OnlyPassing),
  }))
}

function countUsable(instances: Live<Instance[]> | undefined, onlyPassing = false): number | undefined {
  if (instances && isPartial(instances)) return undefined
  const accepted = onlyPassing ? ['passing'] : ['passing', 'warning']
  return current(instances)?.filter(
    // The mesh sends nothing to the instances of a shared name.
    ({ Service, Checks, Protected }) =>
      !Service.PeerName && (Protected || accepted.includes(worst(countChecks(Checks)))),
  ).length
}

function titleOf(name: string, { Service = name, ServiceSubset: subset }: Split): string {
  if (!subset) return Service
  return Service.toLowerCase() === name.toLowerCase() ? subset : `${Service} · ${subset}`
}

const configuredSplits = ({ name, entry }: SplitterProps): readonly ResolvedSplit[] =>
  (entry.Splits ?? []).map((split) => ({ title: titleOf(name, split), weight: split.Weight ?? 0 }))

export function SplitterCard({ name, entry }: SplitterProps): ComponentChildren {
  const chain = useChain(name)
  const resolved = useSplits(name)
  const splits = resolved.length > 0 ? resolved : configuredSplits({ name, entry })
  return (
    <>
      <WriteWarnings />
      <section class="card traffic split" aria-label={say('splitterDivides')}>
        <div class="overrides">
          <div>
            <b>{say('splitterDivides')}</b>
            <small>
              {say(chain?.Nodes[chain.StartNode]?.Routes ? 'splitterAfterRoutes' : 'splitterHoldsFor')}
            </small>
          </div>
          <a href={entryLink(idOf(entry))} translate={false}>
            {entry.Kind}
          </a>
        </div>
        <ul class="shares">
          {splits.map((split, at) => (
            <ShareRow key={at} share={split.weight / 100}>
              {verbatim(split.title)}
              <Capacity {...split} />
            </ShareRow>
          ))}
        </ul>
      </section>
    </>
  )
}

function Capacity({ usable: count, hasFailover, weight }: Omit<ResolvedSplit, 'title'>): ComponentChildren {
  if (count === undefined) return undefined
  if (count > 0 || weight === 0) return <small>{say('usableInstances', { count })}</small>
  return (
    <small class={hasFailover ? 'warning' : 'critical'}>
      {say(hasFailover ? 'splitFailsOver' : 'splitFails')}
    </small>
  )
}

interface ButtonProps extends SplitterProps {
  readonly actions: Actions
  /** Opens the dialog for DNS and the SDK. */
  readonly byWeights?: (() => void) | undefined
}

export function SplitterButton(props: ButtonProps): ComponentChildren {
  return <button onClick={() => askToShift(props)}>{say('shiftTraffic')}</button>
}

function askToShift({ name, entry, actions, byWeights }: ButtonProps): void {
  const texts = signal(configuredSplits({ name, entry }).map(({ weight }) => String(weight)))
  actions.ask(() => {
    const weights = texts.value.map(Number)
    const sum = Math.round(100 * weights.reduce((total, weight) => total + weight, 0)) / 100
    return {
      title: say('shiftTraffic'),
      about: sentence('splitterChanges', { name: fullName(idOf(entry)) }),
      fields: (
        <>
          <ShareFields name={name} entry={entry} texts={texts} />
          <p class="critical" role="status">
            {sum !== 100 && say('sharesMustAddUp', { sum: percent(sum / 100) })}
          </p>
          <p class="outside">
            <small>{say('splitterIgnoredBy')}</small>{' '}
            {byWeights && (
              <button class="name" type="button" onClick={byWeights}>
                {say('shiftWeightsInstead')}
              </button>
            )}
          </p>
        </>
      ),
      ...(sum === 100 && { name: say('shiftTraffic'), run: () => save(entry, weights) }),
      isHarmless: true,
      isReplicated: true,
    }
  })
}

function ShareFields({ name, entry, texts }: SplitterProps & { texts: Signal<string[]> }): ComponentChildren {
  const resolved = useSplits(name)
  const type = (at: number, { value, valueAsNumber }: HTMLInputElement): void => {
    const next = texts.value.with(at, value)
    // With two splits, the other one gets the remainder.
    if (next.length === 2 && valueAsNumber >= 0 && valueAsNumber <= 100)
      next[1 - at] = String(Math.round(10_000 - 100 * valueAsNumber) / 100)
    texts.value = next
  }
  return (
    <ul class="shares editable">
      {configuredSplits({ name, entry }).map(({ title }, at) => (
        <li key={at}>
          <span>
            {verbatim(title)}
            <Capacity {...resolved.find((each) => each.title === title)} weight={Number(texts.value[at])} />
          </span>
          <i aria-hidden="true" style={{ '--share': Number(texts.value[at]) / 100 }} />
          <b>
            <input
              type="number"
              min={0}
              max={100}
              step={0.01}
              required
              autofocus={at === texts.value.length - 1}
              value={texts.value[at]}
              aria-label={say('shareOfSplit', { name: title })}
              onInput={(event) => type(at, event.currentTarget)}
            />
            {' %'}
          </b>
        </li>
      ))}
    </ul>
  )
}

async function save(entry: ServiceSplitterEntry, weights: readonly number[]): Promise<void> {
  const Splits = weights.map((Weight, at) => ({ ...entry.Splits?.[at], Weight }))
  if (!(await putEntry(textOf({ ...entry, Splits }), entry.ModifyIndex ?? 0)))
    throw new Error(say('splitterChanged'))
}
