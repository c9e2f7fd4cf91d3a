/** Stops whatever the function that returned it has started. */
export type Stop = () => void

/** Combines several stop functions into one, which calls them in reverse order. */
export function stopAll(stops: readonly (Stop | undefined)[]): Stop {
  return () => {
    for (const stop of stops.toReversed()) stop?.()
  }
}
