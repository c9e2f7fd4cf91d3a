/** A prop as a signal, so that an open dialog follows it. */
import { useSignal, type Signal } from '@preact/signals'
import { useLayoutEffect } from 'preact/hooks'

export function useLatest<T>(value: T): Signal<T> {
  const latest = useSignal(value)
  useLayoutEffect(() => {
    latest.value = value
  }, [value])
  return latest
}
