/** The agent that serves this page. */
import { codeOf } from './live.js'
import { ask } from './session.js'

/** @import { Self } from '../answers.d.ts' */

/** Undefined until the agent has responded, or if the user lacks permission. @type {Self | undefined} */
let known

/** Resolves when the request has succeeded or failed. */
let meeting = Promise.resolve()

/** @type {boolean | undefined} */
let isGuarded

const retryMs = 2_000

/** @param {() => void} redraw called when it is known */
export function meetSelf(redraw) {
  meeting = ask('/v1/agent/self')
    .then(async (response) => {
      if (response.ok) known = await response.json()
      // ACL endpoints return 401 while ACLs are disabled, which makes browsers forget a proxy's password.
      if (known) isGuarded = known.DebugConfig?.ACLsEnabled === true
      else if (codeOf(response).startsWith('access.')) isGuarded = true
      redraw()
    })
    .catch(() => {})
    .finally(() => isGuarded === undefined && setTimeout(meetSelf, retryMs, redraw))
}

/** Whether ACLs are enabled. Undefined until the agent has responded. */
export const hasAccessControl = () => isGuarded

/** Like `self`, but waits for the agent's response. */
export async function selfWhenKnown() {
  await meeting
  return known
}

export const self = () => known

/** A link to the dashboard that the operator has configured for services. @param {string} service @param {string} datacenter */
export function dashboardOf(service, datacenter) {
  const template = known?.DebugConfig?.UIConfig?.DashboardURLTemplates?.['service']
  /** @type {Readonly<Record<string, string>>} */
  const values = { 'Service.Name': service, Datacenter: datacenter || (known?.Config.Datacenter ?? '') }
  const href = template?.replaceAll(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name) =>
    encodeURIComponent(values[name] ?? ''),
  )
  return href && /^https?:\/\//.test(href) ? href : undefined
}
