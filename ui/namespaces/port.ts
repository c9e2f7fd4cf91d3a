/** What the port that serves this page allows, as its responses show. A change needs a restart of the agent. */
import { signal } from '@preact/signals'
import { listenerHeader, onlyNamespaceHeader } from '../../src/domain/namespace.ts'

/** Set at a port that serves one namespace. */
export const onlyNamespace = signal<string>()

/** A namespace listener refuses changes to what all namespaces share. */
export const isListener = signal(false)

/** A proxy's error has neither header, so their absence proves nothing. */
export function notePort(headers: Headers): void {
  onlyNamespace.value = headers.get(onlyNamespaceHeader) ?? onlyNamespace.peek()
  if (headers.has(listenerHeader)) isListener.value = true
}
