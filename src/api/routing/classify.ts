/** What can be derived from a path without its route: whether it belongs to the API, and where it may contain a secret. */

/**
 * Logs hide whatever follows these paths. Callers still send secrets to legacy ACL endpoints that no release supports, and by mistake to
 * endpoints that take a secret in their body.
 */
const pathsBeforeSecret: readonly string[] = [
  ...['create', 'update', 'destroy', 'info', 'clone', 'list'].map((name) => `/v1/acl/${name}/`),
  ...['tokens', 'bootstrap', 'login', 'logout'].map((name) => `/v1/acl/${name}/`),
  '/v1/operator/keyring/',
]

/** An accessor ID or the purpose of a token follows these paths, or by mistake the secret. */
const pathsBeforeTokenName: readonly string[] = [
  '/v1/acl/token/',
  '/v1/internal/acl/usage/',
  '/v1/internal/acl/suggest/',
  '/v1/agent/token/',
]

/** All other paths belong to the web UI. */
export function isApiPath(path: string): boolean {
  return path.startsWith('/v1/')
}

/** Whether an ID in this path may be a secret. Also for views of the web UI. */
export const isAboutAccess = (path: string): boolean =>
  /^(?!\/v1\/kv\/).*\/(acls?|access|tokens?)\//i.test(path)

/** These endpoints fail unless the name at the end of the path exists. */
export const isAccessRecordPath = (path: string): boolean => /^\/v1\/(acl|agent\/token)\//.test(path)

/** The part of the path before a possible secret that is not a UUID; configured secrets can have any form. */
export function secretStartIn(path: string): string | undefined {
  const normal = path.replace(/\/{2,}/g, '/')
  const isBefore = (prefix: string): boolean => normal.startsWith(prefix) && normal !== prefix
  const beforeName = pathsBeforeTokenName.find(isBefore)
  if (beforeName === undefined) return pathsBeforeSecret.find(isBefore)
  const isOrdinary = /^(self|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(\/clone)?)$/i.test(
    normal.slice(beforeName.length),
  )
  return isOrdinary ? undefined : beforeName
}
