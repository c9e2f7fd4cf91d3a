/** Maintenance mode, and the removal of dead nodes and instances. */
import type { ComponentChildren } from 'preact'
import type { Check, CatalogOverride } from '../../sdk/src/gen/api.ts'
import { sendIn } from '../data/client.ts'
import { request } from '../data/request.ts'
import { shownScope, type Scope } from '../data/scope.ts'
import { isListener } from '../namespaces/port.ts'
import { HostLink, NodeReach } from '../namespaces/reach.tsx'
import type { Action, Actions } from '../parts/actions.tsx'
import { isInDefault, localCommand, otherDatacenter } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { selfWhenKnown } from '../parts/self.ts'
import { lastHealthyWarning } from './last-healthy.tsx'
import { useLatest } from './latest.ts'
import { OriginFields } from './origin.tsx'
import { nameOf, removeOverride, setOverrides, type Target } from './overrides.tsx'

interface MaintenanceProps {
  readonly target: Target
  readonly checks: readonly Check[]
  readonly override: CatalogOverride | undefined
  readonly actions: Actions
}

export function MaintenanceButtons({
  target,
  checks,
  override,
  actions,
}: MaintenanceProps): ComponentChildren {
  const isOverride = useLatest(override?.Maintenance !== undefined)
  const isOn = hasMaintenance(target, checks)
  // Only nodes with an agent have this check.
  const gossip = checks.find(({ CheckID }) => CheckID === 'serfHealth')
  const isAbandoned = !gossip || gossip.Status === 'critical'
  const isRefused = isListener.value && !target.ServiceID && gossip !== undefined && isInDefault()
  const askWarned = (action: Action): Promise<void> =>
    actions.run(async () => actions.ask({ ...action, warning: await lastHealthyWarning(target) }))
  const toggle = async (): Promise<void> => {
    if (!isOn) return askWarned(start(target))
    const isHere = await isOwn(target)
    actions.ask(() => end(target, actions, { isHere, isOverride: isOverride.value }))
  }
  return (
    <>
      <button onClick={() => void toggle()}>{say(isOn ? 'endMaintenance' : 'startMaintenance')}</button>
      {isAbandoned && !isRefused && (
        <button class="destructive" onClick={() => askWarned(removal(target, gossip !== undefined))}>
          {say(target.ServiceID ? 'deregister' : 'removeNode')}
        </button>
      )}
    </>
  )
}

function hasMaintenance({ ServiceID: id }: Target, checks: readonly Check[]): boolean {
  return checks.some(({ CheckID }) => CheckID === (id ? `_service_maintenance:${id}` : '_node_maintenance'))
}

/** Only the agent that serves the page can be reached from here, and a listener does not let its host be drained. */
const isOwn = async ({ Node, ServiceID }: Target): Promise<boolean> =>
  !(isListener.value && !ServiceID) && !otherDatacenter() && (await selfWhenKnown())?.Config.NodeName === Node

/** Ends the agent's own maintenance mode. */
async function endAtAgent(scope: Scope, { ServiceID: id }: Target): Promise<void> {
  const query = { enable: false }
  await sendIn(
    scope,
    id
      ? request('PUT /v1/agent/service/maintenance/{id}', { path: { id }, query })
      : request('PUT /v1/agent/maintenance', { query }),
  )
}

function start(target: Target): Action {
  const { Node, ServiceID } = target
  return {
    title: say('startMaintenance'),
    about: [sentence('maintenanceStarts', { name: nameOf(target) }), !ServiceID && <NodeReach node={Node} />],
    fields: <OriginFields isFirst />,
    name: say('startMaintenance'),
    coversAllNamespaces: !ServiceID && isInDefault(),
    async run(valueOf) {
      const [reason, TTL] = [valueOf('reason'), valueOf('ttl')]
      await setOverrides([{ Node, ServiceID, Maintenance: reason || say('noMaintenanceReason'), TTL }])
    },
  }
}

/** Ends an override first, then the agent's own maintenance. */
function end(
  target: Target,
  actions: Actions,
  { isHere, isOverride }: { isHere: boolean; isOverride: boolean },
): Action {
  const scope = shownScope()
  const { Node: node, ServiceID: id } = target
  const title = say('endMaintenance')
  const about = sentence('maintenanceEnds', { name: nameOf(target) })
  if (!isOverride && !id && !isInDefault())
    return { title, about: [say('maintenanceOfHost'), say('space'), <HostLink node={node} />] }
  if (!isOverride && !isHere)
    return {
      title,
      about: (
        <>
          {about}
          {say('space')}
          {sentence('onItsHost', { node })}
          <pre translate={false} tabIndex={0}>
            {id ? localCommand('maint', '-disable', `-service=${id}`) : 'proconsul maint -disable'}
          </pre>
        </>
      ),
    }
  return {
    title,
    about: [about, !id && <NodeReach node={node} />],
    coversAllNamespaces: !id && isInDefault(),
    name: title,
    isHarmless: true,
    async run() {
      if (!isOverride) {
        await endAtAgent(scope, target)
        // The list may lack an override that was just set.
        return removeOverride(target, 'Maintenance', scope).catch(() => {})
      }
      await removeOverride(target, 'Maintenance', scope)
      // The override's check has hidden that of the agent.
      const checks = await sendIn(
        scope,
        request('GET /v1/health/node/{node}', { path: { node }, query: { consistent: true } }),
      )
      if (!hasMaintenance(target, checks)) return
      if (isHere && (id || isInDefault())) return endAtAgent(scope, target)
      const warning = sentence('stillInMaintenance', { name: nameOf(target) })
      actions.ask({ ...end(target, actions, { isHere, isOverride: false }), warning })
    },
  }
}

function removal({ Node, ServiceID }: Target, hasAgent: boolean): Action {
  const scope = shownScope()
  const title = say(ServiceID ? 'deregister' : 'removeNode')
  return {
    title,
    about: [
      sentence('willBeRemoved', { name: <b>{nameOf({ Node, ServiceID })}</b> }),
      !ServiceID && hasAgent && <NodeReach node={Node} />,
    ],
    name: title,
    coversAllNamespaces: !ServiceID && hasAgent && isInDefault(),
    async run() {
      // Otherwise gossip would bring the node back. That happens only in `default`, and leaving affects all namespaces.
      if (!ServiceID && hasAgent && isInDefault())
        await sendIn(
          scope,
          request('PUT /v1/agent/force-leave/{node}', { path: { node: Node }, query: { prune: true } }),
        )
      await sendIn(
        scope,
        request('PUT /v1/catalog/deregister', { body: { Node, ...(ServiceID && { ServiceID }) } }),
      )
    },
  }
}
