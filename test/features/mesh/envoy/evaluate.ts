/** Decides as Envoy does, for the rules that we give it. Throws for any other. */

export interface Call {
  readonly uri: string
  readonly path?: string
  /** With `:method`. */
  readonly headers?: Readonly<Record<string, string>>
}

export interface StringMatcher {
  readonly exact?: string
  readonly prefix?: string
  readonly suffix?: string
  readonly contains?: string
  readonly safe_regex?: { readonly regex: string }
  readonly ignore_case?: boolean
}

interface HeaderMatcher {
  readonly name: string
  readonly invert_match?: boolean
  readonly present_match?: boolean
  readonly string_match?: StringMatcher
}

/** A principal or a permission. */
interface Rule {
  readonly any?: boolean
  readonly and_ids?: { readonly ids: readonly Rule[] }
  readonly or_ids?: { readonly ids: readonly Rule[] }
  readonly not_id?: Rule
  readonly and_rules?: { readonly rules: readonly Rule[] }
  readonly or_rules?: { readonly rules: readonly Rule[] }
  readonly not_rule?: Rule
  readonly authenticated?: { readonly principal_name: StringMatcher }
  readonly url_path?: { readonly path: StringMatcher }
  readonly header?: HeaderMatcher
}

interface Rules {
  readonly action: string
  readonly policies: Readonly<Record<string, { principals: readonly Rule[]; permissions: readonly Rule[] }>>
}

export function allows(json: unknown, call: Call): boolean {
  const { action, policies } = json as Rules
  const isMatch = Object.values(policies).some(({ principals, permissions }) =>
    [principals, permissions].every((rules) => notEmpty(rules).some((rule) => holds(rule, call))),
  )
  return isMatch === (action === 'ALLOW')
}

function notEmpty(rules: readonly Rule[]): readonly Rule[] {
  if (rules.length === 0) throw new Error('Envoy rejects an empty list of rules')
  return rules
}

function holds(rule: Rule, call: Call): boolean {
  const all = rule.and_ids?.ids ?? rule.and_rules?.rules
  const some = rule.or_ids?.ids ?? rule.or_rules?.rules
  const opposite = rule.not_id ?? rule.not_rule
  if (all) return notEmpty(all).every((each) => holds(each, call))
  if (some) return notEmpty(some).some((each) => holds(each, call))
  if (opposite) return !holds(opposite, call)
  if (rule.authenticated) return matches(rule.authenticated.principal_name, call.uri)
  if (rule.url_path) return matches(rule.url_path.path, call.path ?? '')
  if (rule.header) return matchesHeader(rule.header, call.headers?.[rule.header.name])
  if (rule.any) return true
  throw new Error(`unknown rule ${JSON.stringify(rule)}`)
}

function matchesHeader(
  { string_match: matcher, invert_match: invert = false }: HeaderMatcher,
  value?: string,
): boolean {
  if (!matcher) return (value !== undefined) !== invert
  return value !== undefined && matches(matcher, value) !== invert
}

export function matches(matcher: StringMatcher, text: string): boolean {
  if (matcher.safe_regex) return new RegExp(`^(?:${matcher.safe_regex.regex})$`).test(text)
  const fold = (value: string): string => (matcher.ignore_case ? value.toLowerCase() : value)
  if (matcher.exact !== undefined) return fold(text) === fold(matcher.exact)
  if (matcher.prefix) return fold(text).startsWith(fold(matcher.prefix))
  if (matcher.suffix) return fold(text).endsWith(fold(matcher.suffix))
  if (matcher.contains) return fold(text).includes(fold(matcher.contains))
  throw new Error(`unknown matcher ${JSON.stringify(matcher)}`)
}
