/** What `migrate` reports about a Consul cluster's ACLs. Pure. */
import { readPolicy } from '../../access/read-policy.ts'
import { about, refusalsOf, type Findings } from '../../archive/finding.ts'
import { isVoid } from '../../records/decode.ts'
import { compileSelector, jwtFields, kubernetesFields } from './login/selector.ts'
import { authMethods, bindingRules, policies } from './tables.ts'

/** The selector fields for each auth method type. Other types are not supported. */
const selectorFields = new Map([
  ['jwt', jwtFields],
  ['kubernetes', kubernetesFields],
  ['oidc', jwtFields],
])

/** Consul ignores the case of these names. */
const isSet = (config: Readonly<Record<string, unknown>>, setting: string): boolean =>
  Object.entries(config).some(
    ([name, value]) => name.toLowerCase() === setting.toLowerCase() && !isVoid(value),
  )

export const findings: Findings = (recordsOf) => {
  const methods = recordsOf(authMethods)
  const fieldsByMethod = new Map(methods.map(({ name, type }) => [name, selectorFields.get(type)]))
  const rules = recordsOf(bindingRules).flatMap(({ id, authMethod, selector }) => {
    const fields = fieldsByMethod.get(authMethod)
    return fields ? [{ name: `${id} of ${authMethod}`, selector: compileSelector(selector, fields) }] : []
  })
  return [
    ...about(
      methods.flatMap(({ name, type }) => (selectorFields.has(type) ? [] : `${name} (${type})`)),
      'lost',
      'auth methods of types that are not supported, so nobody can log in with them',
    ),
    ...about(
      methods.flatMap(({ name, type, maxTokenTtlMs }) =>
        type === 'oidc' && maxTokenTtlMs === 0 ? name : [],
      ),
      'different',
      'New tokens from these auth methods expire after 8 hours, unless you set MaxTokenTTL',
    ),
    ...about(
      methods.flatMap(({ name, type, config }) =>
        type === 'jwt' && isSet(config, 'OIDCDiscoveryURL') && !isSet(config, 'BoundAudiences') ? name : [],
      ),
      'different',
      'These auth methods keep working, but accept JWTs that were issued for any other service. You can update them only if you add BoundAudiences',
    ),
    ...about(
      rules.flatMap(({ name, selector }) => ('fault' in selector ? `${name}: ${selector.fault}` : [])),
      'solve',
      'These binding rules would match nobody, because their selectors are not valid here. Rewrite or delete them',
    ),
    ...about(
      rules.flatMap(({ name, selector }) =>
        !('fault' in selector) && selector.isStricterThanConsul ? name : [],
      ),
      'different',
      'These binding rules no longer select tokens that lack a claim, because they reject an empty claim',
    ),
    ...about(
      recordsOf(policies).flatMap(({ name, rules: text }) =>
        refusalsOf(name, () => readPolicy(text, 'request')),
      ),
      'different',
      'These policies keep their effect, but cannot be saved again without a correction',
    ),
  ]
}
