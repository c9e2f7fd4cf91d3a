/** The health of all namespaces in one response, so that no page looks green while another namespace is down. */
import { ownerOf, type Call } from '../../api/call.ts'
import { readOptions, refuseForeign } from '../../api/reading/read-options.ts'
import { freshness, type RegistryContext } from '../../api/reading/registry-context.ts'
import { jsonReply } from '../../api/replies.ts'
import { allRights } from '../../api/rights.ts'
import { fairSemaphore, runSteps, type Steps } from '../../base/steps.ts'
import { isProductionIn } from '../../state/namespaces/table.ts'
import { statesOf } from '../../ports/namespaces.ts'
import type { ApiReply } from '../../ports/request.ts'
import { countAlerts } from '../notifications/list-alerts.ts'
import { healthOf, type NamespaceHealth } from './namespace-health.ts'

export interface NamespaceSummary extends NamespaceHealth {
  readonly Name: string
  readonly Production?: boolean
  /** Needs `operator:read`, like the list of alerts. */
  readonly OpenAlerts?: number
}

const inTurn = fairSemaphore()

/** It never blocks, because no single store sees all changes. */
export async function listNamespaces(context: RegistryContext, call: Call): Promise<ApiReply> {
  const [{ registry, namespaces }, { rights }] = [context, call]
  const { mode, headers } = readOptions(call, context)
  refuseForeign(call.request, registry.datacenter)
  await registry.readBarrier(mode)
  if (rights.areOutdated) await rights.renew()
  const all = statesOf(registry.state, namespaces)
  // Commands and pages ask for this in the background. Trial mode records each check as a use, so it would
  // suggest rights in production for a token that only looked at dev. It allows all of these reads anyway.
  const reader = rights.authorizer?.isTrial ? allRights : rights
  function* summaries(): Steps<readonly NamespaceSummary[]> {
    const alerts =
      reader.allows('operator', 'read') && (yield* countAlerts(registry.state, reader.authorizer))
    const found: NamespaceSummary[] = []
    for (const [name, state] of all) {
      if (!reader.hasRightIn(name)) continue
      const health = yield* healthOf(state, reader.authorizerIn(name))
      found.push({
        Name: name,
        ...(isProductionIn(registry.state, name) && { Production: true }),
        ...health,
        ...(alerts && { OpenAlerts: alerts.get(name) ?? 0 }),
      })
    }
    return found
  }
  const rows = await inTurn(ownerOf(call), async () => runSteps(summaries()))
  return jsonReply(rows, 200, {
    ...freshness(registry, registry.state.applied),
    ...headers,
    ...(rows.length < all.size && rights.omissionHeader),
  })
}
