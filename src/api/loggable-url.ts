/** Removes secrets from the URL of a request before it is logged, including those that a caller put into the wrong place. */
import { withNamespacePrefix } from '../domain/namespace.ts'
import type { ApiRequest } from '../ports/request.ts'
import { isAboutAccess, isAccessRecordPath, secretStartIn } from './routing/classify.ts'
import { tokenOf } from './rights.ts'

const hidden = '<hidden>'
const uuids = /([0-9a-f]{8})(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi
/** In any part of the URL: `?dc=a?token=…`, `/v1/kv/a&token=…` and `a%3Ftoken%3D…` are common mistakes. */
const secretValue = /((?:token|secret|secret[-_]?id|password|authorization)(?:=|%3D))[^&]+/gi
const secretName = /(token|secret|secret[-_]?id|password|authorization)$|^key$/i

/** `status` is that of the response, if there is one. */
export function loggableUrl(
  request: Pick<ApiRequest, 'method' | 'namedNamespace' | 'path' | 'query' | 'headers'>,
  status?: number,
): string {
  const { method, path, query } = request
  // Secrets look like IDs. Only a request that found its record proves that it named an ID or a purpose.
  const isFound = status === 200 && method !== 'OPTIONS' && isAccessRecordPath(path)
  const mayHaveSecretIds = isAboutAccess(path)
  const start = secretStartIn(path)
  const safePath = isFound
    ? path
    : withoutSecrets(start === undefined ? path : `${start}${hidden}`, tokenOf(request), mayHaveSecretIds)
  const shownPath = withNamespacePrefix(request.namedNamespace, safePath)
  if (query === '') return shownPath
  // An identity provider sends the browser here with an authorization code.
  if (/\/oidc\/callback\/?$/.test(path)) return `${shownPath}?${hidden}`
  return `${shownPath}?${withoutSecrets(query.split('&').map(withoutValue).join('&'), tokenOf(request), mayHaveSecretIds)}`
}

/** The start of an ID still identifies its record, and leaves a secret too long to guess. */
export function withoutSecrets(text: string, secret: string, shortensIds = false): string {
  return text.replace(secretValue, `$1${hidden}`).replace(uuids, (id, start: string) => {
    if (id === secret) return hidden
    return shortensIds ? `${start}-${hidden}` : id
  })
}

function withoutValue(parameter: string): string {
  const [name = ''] = parameter.split('=', 1)
  return name !== parameter && isSecretName(name) ? `${name}=${hidden}` : parameter
}

/** A name that cannot be decoded counts as secret. */
function isSecretName(name: string): boolean {
  try {
    return secretName.test(decodeURIComponent(name))
  } catch {
    return true
  }
}
