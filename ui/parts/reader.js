/** Tracks whose token the page uses, and whether it still exists. Checks at startup, and when a request is rejected for its token. */
import { codeOf } from './live.js'
import { hasAccessControl, selfWhenKnown } from './self.js'
import { ask, secret, session } from './session.js'

/** `token` is undefined if there is none with this secret. @type {{ secret: string, token?: import('../answers.d.ts').Token } | undefined} */
let known
/** @type {Promise<void> | undefined} */
let asking

/** The name of the user who logged in through an identity provider. */
export const person = () => (known?.secret === secret() ? known.token?.Person : undefined)

/** Whether the token has expired or was deleted. */
export const hasLoginEnded = () => known?.secret === secret() && !known.token

/** Looks up the token if necessary. Resolves when the request has succeeded or failed. */
export function meetReader() {
  const isSure = known?.secret === secret() && !(known.token && session.isDoubted)
  if (isSure || secret() === '' || !hasAccessControl()) return undefined
  session.isDoubted = false
  return (asking ??= look(secret())
    .catch(() => {})
    .finally(() => (asking = undefined)))
}

/** Queries the agent's own datacenter, because other datacenters do not know local tokens. @param {string} asked */
async function look(asked) {
  const response = await ask('/v1/acl/token/self', { signal: AbortSignal.timeout(10_000) })
  if (response.ok) known = { secret: asked, token: await response.json() }
  else if (codeOf(response) === 'access.unknown-token') known = { secret: asked }
  session.changed()
}

/** @param {() => void} redraw */
export function followReader(redraw) {
  session.changed = redraw
  void selfWhenKnown().then(meetReader)
  setInterval(meetReader, 1_000)
}
