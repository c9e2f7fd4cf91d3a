import type { RefCallback } from 'preact'
import { useCallback } from 'preact/hooks'

/** A ref that calls `use` once for each element, after the render that created it has placed the focus. */
export function useMounted<T extends Element>(use: (element: T) => void): RefCallback<T> {
  return useCallback((element) => {
    if (element) queueMicrotask(() => element.isConnected && use(element))
  }, [])
}
