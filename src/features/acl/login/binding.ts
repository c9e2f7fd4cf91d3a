/** Applies an auth method's binding rules, which determine the permissions of a new login. */
import { hasPolicyNameSyntax } from '../../../access/policy-name.ts'
import { isIdentityName, policyTemplate, invalidVariables } from '../../../access/templates.ts'
import { Budget } from '../../../base/budget.ts'
import { LogThrottle } from '../../../base/log-throttle.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { BindingRuleData, Grants } from '../../../state/access.ts'
import type { AuthMethod, AuthMethodContext, VerifiedIdentity } from './auth-method.ts'
import { refusal } from '../api/context.ts'
import { compileSelector, rowOf, type Selector } from './selector.ts'

type Variables = VerifiedIdentity['variables']

export interface Bindings extends Grants {
  readonly roles: readonly string[]
}

/** Caching by record is safe: a changed rule is a new record, and an auth method's type never changes. */
const selectors = new WeakMap<BindingRuleData, ReturnType<typeof compileSelector>>()

/** Every login would repeat the problems of a rule. */
const warnings = new WeakMap<BindingRuleData, LogThrottle>()

/** Stored rules may be invalid, because snapshots are restored without validation. Invalid rules match nobody and are logged. */
export function matchingRules(
  { fields, withheld = [] }: VerifiedIdentity,
  rules: readonly BindingRuleData[],
  method: AuthMethod,
  context: AuthMethodContext,
): readonly BindingRuleData[] {
  const budget = new Budget(
    "the binding rule selectors take too long to evaluate for this token's claims; simplify their regular expressions",
  )
  return rules.filter((rule) => {
    const selector = selectors.getOrInsertComputed(rule, () => compileSelector(rule.selector, method.fields))
    if ('fault' in selector) {
      const sentence = 'a binding rule matches nobody, because its selector is invalid; correct or delete it'
      warn(rule, sentence, { error: selector.fault }, context)
      return false
    }
    return checkMapped(rule, selector, method, context) && selector.test(rowOf(fields, withheld), budget)
  })
}

/** Checks that the auth method maps every claim in the rule. Consul does not, so a misspelt claim with `!=` admits everyone. */
function checkMapped(
  rule: BindingRuleData,
  { names }: Selector,
  { fieldNames }: AuthMethod,
  context: AuthMethodContext,
): boolean {
  const unmapped = names.filter((name) => !fieldNames.includes(name))
  if (unmapped.length === 0) return true
  const sentence =
    'a binding rule matches nobody, because it compares a claim that its auth method does not map'
  warn(rule, sentence, { claims: unmapped.join(', ') }, context)
  return false
}

function warn(
  rule: BindingRuleData,
  sentence: string,
  details: object,
  { clock, log }: AuthMethodContext,
): void {
  const throttle = warnings.getOrInsertComputed(rule, () => new LogThrottle(log, clock))
  throttle.warn(sentence, { rule: rule.id, method: rule.authMethod, selector: rule.selector, ...details })
}

/** A rule that produces an invalid name grants nothing. Throws `api.failed` if no other rule grants anything. */
export function bindingsFor(
  { variables }: VerifiedIdentity,
  matching: readonly BindingRuleData[],
  context: AuthMethodContext & { readonly registry: Pick<Registry, 'datacenter' | 'state'> },
): Bindings {
  let fault: Error | undefined
  const usable = matching.filter((rule) => {
    try {
      boundValue(rule, variables)
      return true
    } catch (error) {
      fault ??= error as Error
      warn(
        rule,
        'a binding rule grants no permissions to a login',
        { error: (error as Error).message },
        context,
      )
      return false
    }
  })
  const bindings = bindingsOf(variables, usable, context.registry)
  if (fault && allowsNothing(bindings)) throw fault
  return bindings
}

const boundValue = (rule: BindingRuleData, variables: Variables): string =>
  rule.bindType === 'templated-policy' ? boundVariable(rule, variables) : boundName(rule, variables)

function bindingsOf(
  variables: Variables,
  matching: readonly BindingRuleData[],
  { datacenter, state: { access } }: Pick<Registry, 'datacenter' | 'state'>,
): Bindings {
  const named = (type: BindingRuleData['bindType']): string[] => {
    const names = matching
      .filter(({ bindType }) => bindType === type)
      .map((rule) => boundName(rule, variables))
    return [...new Set(names)]
  }
  // Roles and policies that do not exist are left out.
  const idsOf = (kind: 'roles' | 'policies', names: readonly string[]): string[] =>
    names.flatMap((name) => access.named(kind, name).run().value?.id ?? [])
  return {
    roles: idsOf('roles', named('role')),
    policies: idsOf('policies', named('policy')),
    serviceIdentities: named('service').map((serviceName) => ({ serviceName, datacenters: [] })),
    nodeIdentities: named('node').map((nodeName) => ({ nodeName, datacenter })),
    templatedPolicies: matching
      .filter(({ bindType }) => bindType === 'templated-policy')
      .map((rule) => ({
        templateName: rule.bindName,
        name: boundVariable(rule, variables),
        datacenters: [],
      })),
  }
}

export const allowsNothing = (bindings: Bindings): boolean =>
  Object.values(bindings).every((list: readonly unknown[]) => list.length === 0)

/** Throws `api.failed` for a rule that can never apply. */
export function checkRule(rule: BindingRuleData, method: AuthMethod, context: AuthMethodContext): void {
  const { bindType, bindName, bindVariable } = rule
  const budget = new Budget('the Selector takes too long to compile; divide it among several binding rules')
  const selector = compileSelector(rule.selector, method.fields, budget)
  if ('fault' in selector) throw refusal(`invalid Binding Rule: Selector is invalid: ${selector.fault}`)
  if (bindName === '') throw refusal('Invalid Binding Rule: no BindName is set')
  if (bindVariable !== undefined && bindType !== 'templated-policy') {
    throw refusal('invalid Binding Rule: BindVars cannot be set when bind type is not templated-policy.')
  }
  const example = new Map(method.variableNames.map((name) => [name, 'fake']))
  boundValue(rule, example)
  checkMapped(rule, selector, method, context)
}

const validNames: Readonly<
  Record<Exclude<BindingRuleData['bindType'], 'templated-policy'>, (name: string) => boolean>
> = {
  service: isIdentityName,
  node: isIdentityName,
  role: (name) => /^[\w-]{1,256}$/.test(name),
  policy: (name) => hasPolicyNameSyntax(name) && name.length <= 128,
}

function boundName({ bindType, bindName }: BindingRuleData, variables: Variables): string {
  const name = filledIn(bindName, variables)
  if (bindType === 'templated-policy' || validNames[bindType](name)) return name
  throw invalid(`invalid bind name: ${JSON.stringify(name)}`)
}

function boundVariable({ bindName, bindVariable = '' }: BindingRuleData, variables: Variables): string {
  const template = policyTemplate(bindName)
  if (!template) throw invalid(`there is no templated policy called ${JSON.stringify(bindName)}`)
  const name = template.schema === '' ? '' : filledIn(bindVariable, variables)
  const fault = invalidVariables(template, name)
  if (fault !== undefined) throw invalid(`templated policy failed validation: ${fault}`)
  return name
}

/** Replaces variables such as `${serviceaccount.name}`. Values become lower case, like service names. */
function filledIn(text: string, variables: Variables): string {
  return text.replace(/\$\{([^}]*)(\}?)/g, (found, inner: string, end: string) => {
    if (end === '') return found
    const variable = inner.trim()
    const value = variables.get(variable)
    if (value !== undefined) return value.toLowerCase()
    const known = [...variables.keys()].map((name) => `\${${name}}`).join(', ')
    throw invalid(`unknown variable accessed: ${variable}; there are ${known || 'none'}`)
  })
}

const invalid = (reason: string): Error =>
  refusal(`Invalid Binding Rule: invalid BindName or BindVars: ${reason}`)
