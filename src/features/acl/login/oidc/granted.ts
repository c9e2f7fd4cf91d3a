/** Which claims a provider has disclosed about a user, and which it may have withheld. Pure. */
import { isObject } from '../../../../config/values.ts'
import { isBlank, type Claims, type IsWithheld, type Mappings } from '../claims.ts'

/** These scopes carry no claims, and some providers never list them. */
const withoutClaims = new Set(['openid', 'offline_access'])

/**
 * A user can remove scopes from the login URL. `granted` is the `scope` field of the token response. If it is absent, the
 * provider granted whatever the browser requested, which we do not know.
 */
export function withholdingOf(requested: readonly string[], granted: unknown): IsWithheld {
  const needed = requested.flatMap((each) => each.split(' ')).filter((each) => !withoutClaims.has(each))
  const names = [granted].flat().flatMap((each) => (typeof each === 'string' ? each.split(/[ ,]/) : []))
  if (needed.every((scope) => names.includes(scope))) return () => false
  return names.length === 0 ? (value) => value === undefined || value === null : isBlank
}

/** User info only adds claims and list values. It never replaces or removes any, because some providers garble it. */
export function withUserInfo(token: Claims, info: Claims, singles: Mappings = {}): Claims {
  const differs = (name: string): boolean =>
    !isBlank(token[name]) && token[name] !== (info[name] ?? token[name])
  const isUsable = (name: string): boolean => {
    // `email_verified` refers to the address in the same response, and a single value must not become a list.
    if (name.endsWith('_verified')) return !differs(name.slice(0, -'_verified'.length))
    return !(Object.hasOwn(singles, name) && differs(name))
  }
  return mergedClaims(token, Object.fromEntries(Object.entries(info).filter(([name]) => isUsable(name))))
}

function mergedClaims(token: Claims, info: Claims): Claims {
  const names = new Set([...Object.keys(token), ...Object.keys(info)])
  const own = (claims: Claims, name: string): unknown =>
    Object.hasOwn(claims, name) ? claims[name] : undefined
  return Object.fromEntries([...names].map((name) => [name, merged(own(token, name), own(info, name))]))
}

function merged(signed: unknown, added: unknown): unknown {
  if (isBlank(signed)) return added ?? signed
  if (isObject(signed)) return isObject(added) ? mergedClaims(signed, added) : signed
  if (!Array.isArray(signed) && !Array.isArray(added)) return signed
  const more = [added].flat().filter((each) => typeof each !== 'object' && !isBlank(each))
  const all = [...new Set([signed, more].flat())]
  return all.length === 1 ? signed : all
}
