/** The agent's rules for namespaces, as the page needs them. */
import { namespaceFault } from '../../src/domain/namespace.ts'

export { defaultNamespace, namespaceHeader } from '../../src/domain/namespace.ts'

/** The unit of limits, and the smallest one. */
export const MiB = 2 ** 20

export const isNamespaceName = (name: string): boolean => namespaceFault(name) === undefined
