/** Finds tokens, and the policies that they have directly or indirectly. */
import { anonymousAccessorId } from '../base/failure.ts'
import type { AccessReader, Grants, PolicyRecord, TokenRecord } from '../state/access.ts'
import { anonymousSecret } from './built-in.ts'
import { fillIn, policyTemplate } from './templates.ts'

/** An empty secret stands for the anonymous token. Undefined for a token that does not exist, or has expired. */
export function findToken(
  access: AccessReader,
  secret: string,
  { hashOf, nowMs }: { readonly hashOf: (text: string) => string; readonly nowMs: number },
): TokenRecord | undefined {
  const token = access.tokenBySecret(hashOf(secret === '' ? anonymousSecret : secret))
  return token && (token.expiresAtMs ?? Infinity) > nowMs ? token : undefined
}

export interface GrantedPolicy {
  /** Tells the built-in policies from others, which may lack it. */
  readonly id?: string | undefined
  /** The policy name, or a description of where the rules come from. */
  readonly name: string
  /** The rules in policy syntax. */
  readonly rules: string
  /** Undefined for rules that follow from an identity or a template. */
  readonly record: PolicyRecord | undefined
}

interface PolicyContext {
  readonly access: Pick<AccessReader, 'one'>
  /** Only policies and identities that are valid in this datacenter count. */
  readonly datacenter: string
}

export function policiesOf(
  token: Grants & Pick<TokenRecord, 'roles'>,
  place: PolicyContext,
): readonly GrantedPolicy[] {
  const roles = token.roles.map((id) => place.access.one('roles', id).run().value)
  return [token, ...roles].flatMap((grants) => (grants ? grantedBy(grants, place) : []))
}

function grantedBy(grants: Grants, { access, datacenter }: PolicyContext): readonly GrantedPolicy[] {
  const isHere = ({ datacenters }: { readonly datacenters: readonly string[] }): boolean =>
    datacenters.length === 0 || datacenters.includes(datacenter)
  const services = grants.serviceIdentities.filter(isHere)
  const nodes = grants.nodeIdentities.filter((identity) => identity.datacenter === datacenter)
  return [
    ...grants.policies.flatMap((id) => {
      const record = access.one('policies', id).run().value
      return record && isHere(record) ? [{ id, name: record.name, rules: record.rules, record }] : []
    }),
    ...services.flatMap(({ serviceName }) => templated('builtin/service', serviceName, 'service identity')),
    ...nodes.flatMap(({ nodeName }) => templated('builtin/node', nodeName, 'node identity')),
    ...grants.templatedPolicies
      .filter(isHere)
      .flatMap(({ templateName, name }) => templated(templateName, name, templateName)),
  ]
}

/** Nothing for a template that this release does not know. */
function templated(templateName: string, name: string, what: string): readonly GrantedPolicy[] {
  const template = policyTemplate(templateName)
  if (!template) return []
  return [{ name: name === '' ? what : `${what} ${name}`, rules: fillIn(template, name), record: undefined }]
}

/** Whether a secondary datacenter has copied all three tables. It never creates the anonymous token, and copies it last. */
export function hasCopies(access: AccessReader): boolean {
  return access.one('tokens', anonymousAccessorId).run().value !== undefined
}

/** Longer than replication takes. Older tokens with missing links are no longer waiting for them. */
const newTokenMs = 30_000

/** Whether a new global token was replicated before one of its policies or roles. */
export function awaitsCopies(token: TokenRecord, access: AccessReader, nowMs: number): boolean {
  if (token.isLocal || nowMs - token.createdAtMs > newTokenMs) return false
  const roles = token.roles.map((id) => access.one('roles', id).run().value)
  return [token, ...roles].some(
    (grants) => !grants || grants.policies.some((id) => !access.one('policies', id).run().value),
  )
}
