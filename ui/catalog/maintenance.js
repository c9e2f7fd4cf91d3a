/** Maintenance mode, and the removal of dead nodes and instances. */
import { localCommand, otherDatacenter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { Outage, send } from '../parts/live.js'
import { selfWhenKnown } from '../parts/self.ts'
import { originFields, removeOverride, setOverrides, targetOf } from './overrides.js'

/**
 * @import { Check, Service } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Overrides, Target } from './overrides.js'
 */

const ofNode = '_node_maintenance'
const ofService = '_service_maintenance:'

/** Whether no agent manages the node: its agent is unresponsive, or it never had one. @param {readonly Check[]} checks */
export function isAbandoned(checks) {
  const gossip = gossipCheck(checks)
  return gossip === undefined || gossip.Status === 'critical'
}

/** Only nodes with an agent have this check. @param {readonly Check[]} checks */
const gossipCheck = (checks) => checks.find(({ CheckID }) => CheckID === 'serfHealth')

/**
 * Buttons for an instance or, without a service, for its node.
 *
 * @param {{ node: string, service?: Service | undefined, checks: readonly Check[] }} about
 * @param {Actions} actions
 * @param {Overrides} overrides
 */
export function maintenanceButtons({ node, service, checks }, actions, overrides) {
  const checkId = service ? ofService + service.ID : ofNode
  const isOn = checks.some(({ CheckID }) => CheckID === checkId)
  const target = targetOf(node, service)
  const hasAgent = gossipCheck(checks) !== undefined
  return [
    h(
      'button',
      { onclick: () => void (isOn ? askToEnd(target, actions, overrides) : askToStart(target, actions)) },
      say(isOn ? 'endMaintenance' : 'startMaintenance'),
    ),
    isAbandoned(checks) &&
      h(
        'button',
        { onclick: () => askToRemove({ node, service: service?.ID, hasAgent }, actions) },
        say(service ? 'deregister' : 'removeNode'),
      ),
  ]
}

/** Only the agent that serves the page can be reached from here. @param {Target} target */
const isOwn = async ({ Node }) => !otherDatacenter() && (await selfWhenKnown())?.Config.NodeName === Node

/** Toggles the agent's own maintenance mode. @param {Target} target @param {string} query */
function switchAtAgent({ ServiceID: id }, query) {
  const path = id ? `/v1/agent/service/maintenance/${encodeURIComponent(id)}` : '/v1/agent/maintenance'
  return send('PUT', `${path}?${query}`)
}

/** @param {Target} target @param {Actions} actions */
function askToStart(target, actions) {
  const { Node, ServiceID } = target
  actions.ask({
    title: say('startMaintenance'),
    about: sentence('maintenanceStarts', { name: ServiceID || Node }),
    fields: originFields(true),
    name: say('startMaintenance'),
    async run(valueOf) {
      const [reason, TTL] = [valueOf('reason'), valueOf('ttl')]
      try {
        await setOverrides([{ Node, ServiceID, Maintenance: reason || say('noMaintenanceReason'), TTL }])
      } catch (error) {
        // Older servers do not support overrides, and the agent's own maintenance mode cannot expire.
        if (error instanceof Outage || TTL !== '0s' || !(await isOwn(target))) throw error
        await switchAtAgent(target, `enable=true&reason=${encodeURIComponent(reason)}`)
      }
    },
  })
}

/** Ends an override first, then the agent's own maintenance. @param {Target} target @param {Actions} actions @param {Overrides} overrides */
async function askToEnd(target, actions, overrides) {
  const { Node: node, ServiceID: id } = target
  const isHere = await isOwn(target)
  actions.ask(() => {
    const isOverride = overrides.of(target)?.Maintenance !== undefined
    const command = localCommand('maint', '-disable', ...(id ? [`-service=${id}`] : []))
    const canEnd = isOverride || isHere
    return {
      title: say('endMaintenance'),
      about: [
        sentence('maintenanceEnds', { name: id || node }),
        !canEnd && [
          say('space'),
          sentence('onItsHost', { node }),
          h('pre', { translate: 'no', tabindex: 0 }, command),
        ],
      ],
      ...(canEnd && {
        name: say('endMaintenance'),
        isHarmless: true,
        async run() {
          if (isOverride) return removeOverride(target, 'Maintenance')
          await switchAtAgent(target, 'enable=false')
          // The list may lack an override that was just set. Older servers reject this request.
          return removeOverride(target, 'Maintenance').catch(() => {})
        },
      }),
    }
  })
}

/** @param {{ node: string, service: string | undefined, hasAgent: boolean }} about @param {Actions} actions */
function askToRemove({ node, service, hasAgent }, actions) {
  actions.ask({
    title: say(service === undefined ? 'removeNode' : 'deregister'),
    about: sentence('willBeRemoved', { name: h('b', verbatim(service ?? node)) }),
    name: say(service === undefined ? 'removeNode' : 'deregister'),
    async run() {
      // Otherwise gossip would bring the node back.
      if (service === undefined && hasAgent)
        await send('PUT', `/v1/agent/force-leave/${encodeURIComponent(node)}?prune`)
      await send('PUT', '/v1/catalog/deregister', JSON.stringify({ Node: node, ServiceID: service }))
    },
  })
}
