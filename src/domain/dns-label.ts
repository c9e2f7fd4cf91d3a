/**
 * Returns why a name may not be found over DNS, or undefined. The result continues a sentence that begins
 * with the name. Agents accept such names, but many resolvers and clients refuse to query them.
 */
export function labelFault(name: string): string | undefined {
  if (name.split('.').some((label) => label.length > 63)) {
    return 'will not be discoverable via DNS due to it being too long. Valid lengths are between 1 and 63 bytes.'
  }
  if (!/^[A-Za-z0-9-]*$/.test(name)) {
    return 'may not be discoverable via DNS due to invalid characters. Valid characters include all alpha-numerics and dashes.'
  }
  return undefined
}
