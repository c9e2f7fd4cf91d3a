/** The agent that serves this page. */
import { signal } from '@preact/signals'
import type { AgentSelf } from '../../sdk/src/gen/api.ts'
import { codeOf, fetchApi } from '../data/client.ts'
import { request } from '../data/request.ts'
import { shownNamespace } from './addresses.ts'
import { secret } from './session.ts'

/** The API description leaves the contents of `DebugConfig` open. */
interface Self extends AgentSelf {
  DebugConfig: { ACLsEnabled?: boolean; UIConfig?: { DashboardURLTemplates?: Record<string, string> } }
}

/** Undefined until the agent has responded, or if the user lacks permission. */
const known = signal<Self>()

/** Resolves when the request has succeeded or failed. */
let meeting = Promise.resolve()

const isGuarded = signal<boolean>()

const retryMs = 2_000

export function meetSelf(): void {
  const asked = secret()
  known.value = undefined
  meeting = fetchApi(request('GET /v1/agent/self'), { isLocal: true })
    .then(async (response) => {
      const found = response.ok && (await response.json())
      if (found && asked === secret()) known.value = found
      // ACL endpoints return 401 while ACLs are disabled, which makes browsers forget a proxy's password.
      if (known.value) isGuarded.value = known.value.DebugConfig?.ACLsEnabled === true
      else if (codeOf(response).startsWith('access.')) isGuarded.value = true
    })
    .catch(() => {})
    .finally(() => isGuarded.value === undefined && setTimeout(meetSelf, retryMs))
}

/** Whether ACLs are enabled. Undefined until the agent has responded. */
export const hasAccessControl = () => isGuarded.value

/** Like `self`, but waits for the agent's response. */
export async function selfWhenKnown() {
  await meeting
  return known.value
}

export const self = () => known.value

/** A link to the dashboard that the operator has configured for services. */
export function dashboardOf(service: string, datacenter: string) {
  const template = known.value?.DebugConfig?.UIConfig?.DashboardURLTemplates?.['service']
  const values: Readonly<Record<string, string>> = {
    'Service.Name': service,
    'Service.Namespace': shownNamespace(),
    Datacenter: datacenter || (known.value?.Config.Datacenter ?? ''),
  }
  const href = template?.replaceAll(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name) =>
    encodeURIComponent(values[name] ?? ''),
  )
  return href && /^https?:\/\//.test(href) ? href : undefined
}
