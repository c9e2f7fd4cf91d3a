import { failure, isFailure } from '../failure.ts'
import { formatAddress, type Address } from './address.ts'

/**
 * Rethrows the error of a namespace listener that could not be opened. Its own message advises a flag of the
 * ordinary port, which would not help.
 */
export function blameListener(listener: Address & { readonly namespace: string }, error: unknown): never {
  if (!isFailure(error, 'agent.cannot-start')) throw error
  const [cause] = error.message.split('; ')
  const reason = `${cause}; free ${formatAddress(listener)}, or give "${listener.namespace}" another address in namespace_listeners`
  throw failure('agent.cannot-start', { reason })
}
