/** The imports of all peers in one response, so that the page needs no request for each peer or service. */
import { ownerOf, type Call } from '../../api/call.ts'
import { readOptions, refuseForeign } from '../../api/reading/read-options.ts'
import { freshness, type RegistryContext } from '../../api/reading/registry-context.ts'
import { jsonReply } from '../../api/replies.ts'
import { fairSemaphore, runSteps } from '../../base/steps.ts'
import type { ApiReply } from '../../ports/request.ts'
import { PeerSummaries } from './peer-summaries.ts'

const inTurn = fairSemaphore()

/** It never blocks, because it follows the peerings, the imports and the catalog. */
export async function listPeers(context: RegistryContext, call: Call): Promise<ApiReply> {
  const [{ registry }, { query, rights }] = [context, call]
  const { mode, headers } = readOptions(call, context)
  refuseForeign(call.request, registry.datacenter)
  await registry.readBarrier(mode)
  if (rights.areOutdated) await rights.renew()
  // Every page asks for this in the background. Trial mode would record that as a use of each shared name, and
  // it allows all of these reads anyway.
  const summaries = new PeerSummaries(
    registry.state,
    rights.authorizer?.isTrial ? undefined : rights.authorizer,
  )
  const wanted = { hasTotals: query.has('totals'), importsOf: query.first('imports-of') }
  const rows = await inTurn(ownerOf(call), async () => runSteps(summaries.list(wanted)))
  return jsonReply(rows, 200, {
    ...freshness(registry, registry.state.applied),
    ...headers,
    ...(summaries.isPartial && rights.omissionHeader),
  })
}
