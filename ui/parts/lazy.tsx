import { signal } from '@preact/signals'
import type { FunctionComponent } from 'preact'

export class LoadError extends Error {}

/** A component whose code is loaded when it is first rendered. If that fails, it renders `Fallback`, or else throws a `LoadError`. */
export function lazy<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
  Fallback?: FunctionComponent,
): FunctionComponent<Props> {
  const loaded = signal<FunctionComponent<Props> | LoadError>()
  let loading: Promise<unknown> | undefined
  return function Lazy(props) {
    loading ??= load().then(
      (component) => (loaded.value = component),
      (error) => (loaded.value = Fallback ?? new LoadError(String(error))),
    )
    const Component = loaded.value
    if (Component instanceof LoadError) throw Component
    return Component && <Component {...props} />
  }
}
