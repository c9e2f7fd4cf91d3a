/** The agent that serves this page. */
import { codeOf } from './live.js'
import { ask } from './session.js'

/** @import { Self } from '../answers.d.ts' */

/** Undefined until it has answered, and if the reader may not know. @type {Self | undefined} */
let known

/** Resolves when the agent has answered or failed. */
let meeting = Promise.resolve()

/** @type {boolean | undefined} */
let isGuarded

const retryMs = 2_000

/** @param {() => void} redraw called when it is known */
export function meetSelf(redraw) {
  meeting = ask('/v1/agent/self')
    .then(async (response) => {
      if (response.ok) known = await response.json()
      // Endpoints of access control answer 401 while it is off, and then browsers forget the password of a proxy.
      if (known) isGuarded = known.DebugConfig?.ACLsEnabled === true
      else if (codeOf(response).startsWith('access.')) isGuarded = true
      redraw()
    })
    .catch(() => {})
    .finally(() => isGuarded === undefined && setTimeout(meetSelf, retryMs, redraw))
}

/** Whether the agent checks what callers may do. Undefined until it has answered. */
export const hasAccessControl = () => isGuarded

/** For what depends on it. */
export async function selfWhenKnown() {
  await meeting
  return known
}

export const self = () => known

/** A link to what the operator has configured for services, such as their graphs. @param {string} service @param {string} datacenter */
export function dashboardOf(service, datacenter) {
  const template = known?.DebugConfig?.UIConfig?.DashboardURLTemplates?.['service']
  /** @type {Readonly<Record<string, string>>} */
  const values = { 'Service.Name': service, Datacenter: datacenter || (known?.Config.Datacenter ?? '') }
  const href = template?.replaceAll(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name) =>
    encodeURIComponent(values[name] ?? ''),
  )
  return href && /^https?:\/\//.test(href) ? href : undefined
}
