/** The agent's rules for namespaces. The page may not import them, so a test compares the two. */

export const defaultNamespace = 'default'

export const namespaceHeader = 'X-Proconsul-Namespace'

/** The unit of limits, and the smallest one. */
export const MiB = 2 ** 20

export const isNamespaceName = (name: string): boolean => /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)
