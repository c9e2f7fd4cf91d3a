/** Which namespaces the agent's ordinary ports serve. */
import { defaultNamespace, namespaceFault, type PortRule } from '../domain/namespace.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting } from './setting.ts'

export const defaultNamespaceSetting = setting('default_namespace', {
  kind: 'text',
  default: defaultNamespace,
  help: 'Namespace of the requests, DNS names, services and watches that name none',
  example: '"dev"',
  debug: (name: string) => ({ DefaultNamespace: name === defaultNamespace ? undefined : name }),
  convert(given: string, { problems }: Resolver): string {
    const name = given || defaultNamespace
    const fault = namespaceFault(name)
    if (fault !== undefined) problems.push(`default_namespace: ${fault}`)
    return name
  },
})

export const portRuleSetting = rule(
  {
    isStrict: setting('strict_namespaces', {
      kind: 'boolean',
      help: 'The ordinary ports serve only `default_namespace`. If that is not set, they refuse what names no namespace',
    }),
    isTried: setting('strict_namespaces_trial', {
      kind: 'boolean',
      help: 'Report what `strict_namespaces` would refuse, while that is off',
    }),
  },
  ({ isStrict, isTried }, resolver): PortRule => {
    const guarded = resolver.given(defaultNamespaceSetting) ? 'fixed' : 'naming'
    return {
      kind: isStrict || isTried ? guarded : 'open',
      namespace: resolver.get(defaultNamespaceSetting),
      isTrial: isTried && !isStrict,
    }
  },
  {
    debug: ({ kind, isTrial }) =>
      kind === 'open' ? {} : { StrictNamespaces: !isTrial, StrictNamespacesTrial: isTrial },
  },
)

/**
 * For a service, check or watch without a `namespace`. On a host that several environments share, a file of
 * dev's that forgot it would register in `default`, where production's callers find it.
 */
export function reportUnnamed(resolver: Resolver, what: string): void {
  const { kind, isTrial } = resolver.get(portRuleSetting)
  if (kind !== 'naming') return
  const text = `${what} has no namespace, which strict_namespaces ${isTrial ? 'would refuse' : 'refuses'}; add one, such as namespace = "default"`
  if (isTrial) resolver.warnings.push(text)
  else resolver.problems.push(text)
}
