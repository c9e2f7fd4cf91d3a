/** The dialogs that change weights. Their previews follow the health of the instances. */
import { signal, type Signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { facts } from '../history/names.tsx'
import type { Action } from '../parts/actions.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { OriginFields } from './origin.tsx'
import { nameOf, setOverrides, targetOf } from './overrides.tsx'
import { RoutingNotice } from './routing-notice.tsx'
import { ShareRow } from './share-row.tsx'
import { sharesOf, sumOf, tagOfOnly, weightsFor, withWeight } from './shares.ts'
import type { Traffic } from './traffic.tsx'

/** A group without a weight leaves its instances' weights unchanged. */
interface Group {
  readonly name: ComponentChildren
  readonly weight?: number
  /** New instances with this tag get the weight too. */
  readonly tag?: string | undefined
  readonly instances: readonly Instance[]
}

export function askToShift({ name, instances, shares, tags, actions }: Traffic): void {
  const shareOf = (tag: string): number => sumOf(tags.get(tag) ?? [], shares)
  // The canary usually has the least traffic.
  const [first = ''] = [...tags.keys()].toSorted((a, b) => shareOf(a) - shareOf(b))
  const tag = signal(first)
  const share = signal(Math.round(100 * shareOf(first)))
  actions.ask(() => {
    const { chosen = [], others = [] } = Object.groupBy(instances.value, ({ Service }) =>
      Service.Tags?.includes(tag.value) ? 'chosen' : 'others',
    )
    const weights = weightsFor(share.value, chosen, others)
    const groups = [
      { name: verbatim(tag.value), weight: weights.chosen, tag: tag.value, instances: chosen },
      { name: say('allOthers'), weight: weights.others, tag: tagOfOnly(others, chosen), instances: others },
    ]
    const fields = (
      <>
        <label class="field">
          {say('instancesWithTag')}
          <select value={tag.value} onChange={(event) => (tag.value = event.currentTarget.value)}>
            {[...tags.keys()].map((each) => (
              <option key={each} value={each} translate={false}>
                {each}
              </option>
            ))}
          </select>
        </label>
        <NumberField label={say('shareInPercent')} max={100} number={share} />
      </>
    )
    return weightChange(name, groups, { title: say('shiftTraffic'), about: say('trafficShifts'), fields })
  })
}

export function askForWeight(
  { name, instances, actions }: Traffic,
  { Node: node, Service: service }: Instance,
): void {
  const weight = signal(service.Weights.Passing)
  actions.ask(() => {
    const { chosen = [], others = [] } = Object.groupBy(instances.value, ({ Node, Service }) =>
      Node.Node === node.Node && Service.ID === service.ID ? 'chosen' : 'others',
    )
    const groups = [
      { name: verbatim(service.ID), weight: weight.value, instances: chosen },
      { name: say('allOthers'), instances: others },
    ]
    return weightChange(name, groups, {
      title: say('setWeight'),
      about: sentence('weightChanges', { name: nameOf(targetOf(node.Node, service)) }),
      fields: <NumberField label={say('weight')} max={65_535} number={weight} />,
    })
  })
}

function weightChange(service: string, groups: readonly Group[], { title, about, fields }: Action): Action {
  return {
    title,
    about,
    name: title,
    isHarmless: true,
    fields: (
      <>
        {fields}
        <div>
          <RoutingNotice name={service} />
        </div>
        <Preview groups={groups} />
        <OriginFields />
      </>
    ),
    run(valueOf) {
      const origin = { Reason: valueOf('reason'), TTL: valueOf('ttl') }
      return setOverrides(
        groups.flatMap(({ weight, tag, instances }) =>
          weight === undefined
            ? []
            : instances.map(({ Node, Service }) => ({
                Node: Node.Node,
                ServiceID: Service.ID,
                Weights: { Passing: weight },
                ...(tag && { WithTag: tag }),
                ...origin,
              })),
        ),
      )
    },
  }
}

/** `number` only gets valid values. */
function NumberField({
  label,
  max,
  number,
}: {
  label: string
  max: number
  number: Signal<number>
}): ComponentChildren {
  const [initial] = useState(number.peek())
  return (
    <label class="field">
      {label}
      <input
        type="number"
        min={0}
        max={max}
        defaultValue={initial}
        required
        autofocus
        onInput={({ currentTarget: input }) => {
          if (input.validity.valid) number.value = input.valueAsNumber
        }}
      />
    </label>
  )
}

/** The shares that the new weights would produce with the current health. */
function Preview({ groups }: { groups: readonly Group[] }): ComponentChildren {
  const after = groups.map(({ weight, instances }) =>
    weight === undefined ? instances : instances.map((each) => withWeight(each, weight)),
  )
  const shares = sharesOf(after.flat())
  return (
    <ul class="shares" aria-live="polite">
      {groups.map(({ name, weight, instances }, at) => (
        <ShareRow share={sumOf(after[at] ?? [], shares)}>
          {name}
          <small>
            {facts([
              say('countInstances', { count: instances.length }),
              weight !== undefined && say('weightIs', { weight }),
            ])}
          </small>
        </ShareRow>
      ))}
    </ul>
  )
}
