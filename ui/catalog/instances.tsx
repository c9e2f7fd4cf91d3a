/** Instances of services: a line each, with their checks and metadata on demand. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { Past } from '../history/past.tsx'
import type { Actions } from '../parts/actions.tsx'
import { classes } from '../parts/classes.ts'
import { CopyButton } from '../parts/files.tsx'
import { CheckList, reason } from '../parts/health.tsx'
import { say, sentence } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { stateWord, toneOf } from '../parts/states.tsx'
import type { Responses } from '../parts/visibility.tsx'
import { isMaintenance } from '../parts/vocabulary.ts'
import { worstChecksFirst } from './causes.ts'
import type { RatedInstance } from './instance-verdicts.ts'
import { MaintenanceButtons } from './maintenance.tsx'
import { ExternalSource, Metadata } from './metadata.tsx'
import { OverrideList, targetOf, type Overrides } from './overrides.tsx'
import { ProtectedMark } from './protection.tsx'
import { RunButton } from './run-check.tsx'
import { VerdictMark, caveatOf, failingCallsText } from './service-health.tsx'
import { ShortTagList, TagList } from './tags.tsx'

export function addressOf({ Node: node, Service: { Address: address, Port: port } }: Instance): string {
  return `${address || node.Address}${port ? `:${port}` : ''}`
}

const keyOf = ({ Node, Service }: Instance): string => `${Service.Service} ${Service.ID} ${Node.Node}`

function textOf({ instance }: RatedInstance): string {
  const { Node: node, Service: service } = instance
  return [
    keyOf(instance),
    addressOf(instance),
    node.Address,
    ...(service.Tags ?? []),
    ...(service.Ports ?? []).map(({ Name, Port }) => `${Name}:${Port}`),
    ...Object.entries(service.Meta ?? {}).map((entry) => entry.join('=')),
  ].join(' ')
}

interface RowOptions {
  readonly actions: Actions
  readonly overrides: Overrides
  /** The nodes whose health may be out of date. */
  readonly outdated: ReadonlySet<string>
  /** The view already says why the node fails. */
  readonly isOnNode?: boolean
  /** The view already shows these. */
  readonly sharedTags?: readonly string[]
  readonly titleOf: (instance: Instance) => ComponentChildren
  readonly amountOf?: (instance: Instance) => ComponentChildren
  readonly buttonsOf?: (instance: Instance) => ComponentChildren
}

export function InstanceList({
  instances,
  responses,
  ...options
}: RowOptions & { instances: readonly RatedInstance[]; responses: Responses }): ComponentChildren {
  // Rows stay expanded while a search hides them.
  const [open, setOpen] = useState<readonly string[]>([])
  const row = (rated: RatedInstance): ComponentChildren => {
    const key = keyOf(rated.instance)
    const isOpen = open.includes(key)
    const toggle = (): void => setOpen(isOpen ? open.filter((each) => each !== key) : [...open, key])
    return (
      <li key={key} class={classes(options.outdated.has(rated.instance.Node.Node) && 'outdated')}>
        <InstanceRow {...rated} {...options} isOpen={isOpen} onToggle={toggle} />
        {isOpen && <InstanceDetails {...rated} {...options} />}
      </li>
    )
  }
  return (
    <Listing
      items={instances}
      responses={responses}
      hidden={say('someInstancesHidden')}
      nameOf={({ instance }) => keyOf(instance)}
      textOf={textOf}
      statusOf={({ verdict }) => verdict.state}
      row={row}
    />
  )
}

function InstanceRow(
  props: RatedInstance & RowOptions & { isOpen: boolean; onToggle: () => void },
): ComponentChildren {
  const { instance, decisive, verdict, timeline, overrides, sharedTags = [], isOpen, onToggle } = props
  const { Node: node, Service: service } = instance
  const hasChecks = decisive.Checks.length > 0
  // The whole line is a large target for the mouse; the button is for everyone else.
  const onClick = ({ target }: MouseEvent): void => {
    if (target instanceof Element && !target.closest('a, button')) onToggle()
  }
  return (
    <div class="row cells foldable" onClick={onClick}>
      <VerdictMark verdict={verdict} />
      <span class="name">
        {props.titleOf(instance)}
        {instance.Protected && <ProtectedMark />}
        <ExternalSource meta={service.Meta} />
      </span>
      <span class="about">
        <ShortTagList tags={(service.Tags ?? []).filter((tag) => !sharedTags.includes(tag))} />
      </span>
      <span class="amount">
        {!hasChecks && <span class="unknown">{say('noChecks')}</span>}
        {props.amountOf?.(instance)}
        {overrides.of(targetOf(node.Node, service)) && verdict.state !== 'maintenance' && (
          <span class="overridden">{say('overridden')}</span>
        )}
      </span>
      <Past timeline={timeline} caveat={caveatOf(verdict)}>
        <span class={`past word ${toneOf(verdict.state)}`}>{hasChecks && stateWord(verdict.state)}</span>
      </Past>
      <button
        class="fold"
        aria-expanded={isOpen}
        aria-label={say('detailsOf', { name: service.ID })}
        onClick={onToggle}
      />
      <span class="why">{whyOf(props, props.isOnNode)}</span>
    </div>
  )
}

function whyOf(
  { decisive, verdict: { state, basis, failingCalls } }: RatedInstance,
  isOnNode = false,
): ComponentChildren {
  if (state === 'starting') return say('noResultYet')
  if (basis === 'calls') return isOnNode && failingCallsText(failingCalls)
  const failing = decisive.Checks.filter(
    ({ Status, ServiceID }) => Status !== 'passing' && (ServiceID || !isOnNode),
  )
  const checks = state === 'maintenance' ? failing.filter(isMaintenance) : worstChecksFirst(failing)
  const [first] = checks
  if (basis === 'sidecars')
    return sentence('ofSidecar', {
      name: decisive.Service.ID,
      reason: first ? reason(checks) : [say('failsOften')],
    })
  return first?.ServiceID === ''
    ? sentence('onNode', { node: first.Node, reason: reason(checks) })
    : reason(checks)
}

function InstanceDetails({
  instance,
  decisive,
  timeline,
  overrides,
  actions,
  buttonsOf,
}: RatedInstance & RowOptions): ComponentChildren {
  const { Node: node, Service: service, Checks: checks } = instance
  const ofSidecar = decisive === instance ? [] : decisive.Checks.filter(({ ServiceID }) => ServiceID !== '')
  const target = targetOf(node.Node, service)
  const override = overrides.of(target)
  return (
    <div class="inside">
      <CheckList
        checks={[...checks, ...ofSidecar]}
        timeline={timeline}
        buttonsOf={(check) => <RunButton check={check} actions={actions} />}
      />
      <TagList tags={service.Tags} />
      {service.Ports && (
        <dl class="labels">
          {service.Ports.map(({ Name: name, Port: port, Default: isDefault }) => (
            <div key={name}>
              <dt>{sentence('namedPort', { name })}</dt>
              <dd>{isDefault ? say('defaultPort', { port: String(port) }) : port}</dd>
            </div>
          ))}
        </dl>
      )}
      <Metadata meta={service.Meta} />
      <OverrideList override={override} actions={actions} />
      <span class="actions">
        <CopyButton text={addressOf(instance)} label={say('copyAddress')} />
        {buttonsOf?.(instance)}
        <MaintenanceButtons target={target} checks={checks} override={override} actions={actions} />
      </span>
    </div>
  )
}
