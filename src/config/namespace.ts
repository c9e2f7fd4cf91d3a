/** The namespace of whatever names none. */
import { defaultNamespace, namespaceFault } from '../base/rules/namespace.ts'
import type { Resolver } from './resolver.ts'
import { setting } from './setting.ts'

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
