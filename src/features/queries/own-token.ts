/** The token that a prepared query was saved with, and how a blocking query notices that it has changed. */
import { findToken } from '../../access/token-policies.ts'
import type { Call } from '../../api/call.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { tokenHeader } from '../../api/rights.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { pause } from '../../base/pause.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { PreparedQueryRecord } from './record.ts'
import { preparedQueryFor } from './table.ts'

const pollIntervalMs = 10_000

/** A query that was saved with a token uses the permissions of that token, whoever runs it. */
export async function withTokenOf({ token }: PreparedQueryRecord, call: Call): Promise<Call> {
  if (token === '') return call
  const request = { ...call.request, headers: { ...call.request.headers, [tokenHeader]: token } }
  return { ...call, request, rights: await call.rights.of(request) }
}

/** The permissions that the query runs with. Rejects if its own token is unknown. */
export async function viewerOf({ registry }: RegistryContext, call: Call): Promise<Authorizer | undefined> {
  const query = preparedQueryFor(registry.state, call.rest).run().value
  return (query ? await withTokenOf(query, call) : call).rights.authorizer
}

/** Cancelled with the request, and when the query's own token no longer resolves to `viewer`. Cancel it to stop polling. */
export function pollToken(
  context: RegistryContext,
  call: Call,
  viewer: Authorizer | undefined,
): Cancellation {
  const ended = new Cancellation()
  ended.onCancel(call.request.cancellation.onCancel(() => ended.cancel()))
  const poll = async (): Promise<void> => {
    do await pause(context.clock, pollIntervalMs, ended)
    while (!ended.cancelled && (await viewerOf(context, call))?.id === viewer?.id)
  }
  // Running the query reports the error.
  const end = (): void => ended.cancel()
  if (ownTokenOf(context, call)) poll().then(end, end)
  return ended
}

/** When the query's own token may have last changed, so that a change between two requests is noticed. It wakes nobody. */
export function tokenIndexOf(context: RegistryContext, call: Call): number {
  const secret = ownTokenOf(context, call)
  if (!secret) return 0
  const { registry } = context
  const { access } = registry.state
  const token = findToken(access, secret, {
    hashOf: (text) => registry.hashOf(text),
    nowMs: registry.nowMs(),
  })
  return Math.max(
    token?.modifyIndex ?? 0,
    access.all('policies').run().index,
    access.all('roles').run().index,
  )
}

/** Tokens have no effect while ACLs are disabled. */
function ownTokenOf({ registry }: RegistryContext, { rest, rights }: Call): string | undefined {
  return rights.authorizer && preparedQueryFor(registry.state, rest).run().value?.token
}
