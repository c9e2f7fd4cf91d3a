import { formatAddress, type Address } from '../base/address.ts'

/** For a namespace listener that cannot be opened. The flags of the ordinary ports would not help. */
export const listenerRemedy = (listener: Address & { readonly namespace: string }): string =>
  `free ${formatAddress(listener)}, or give "${listener.namespace}" another address in namespace_listeners`
