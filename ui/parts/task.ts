/** Work that takes a while, during which the page keeps responding. */
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import type { Steps } from '../../src/key-plan/content.ts'

const sliceMs = 10

/** Not a timer, which a hidden tab delays by a second. */
function nextTask(): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  return new Promise((resume) => {
    port1.onmessage = () => resume(port1.close())
    port2.postMessage(undefined)
  })
}

export async function inSlices<T>(steps: Steps<T>, signal?: AbortSignal): Promise<T> {
  for (;;) {
    await nextTask()
    signal?.throwIfAborted()
    const end = performance.now() + sliceMs
    do {
      const step = steps.next()
      if (step.done) return step.value
    } while (performance.now() < end)
  }
}

/** For work that is asynchronous, but never waits, and so would not let the page draw. */
export async function mapInSlices<T, Result>(
  items: readonly T[],
  map: (item: T) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  let end = 0
  for (const item of items) {
    if (performance.now() >= end) {
      await nextTask()
      end = performance.now() + sliceMs
    }
    results.push(await map(item))
  }
  return results
}

/** Has neither member while it runs. */
export interface Task<T> {
  readonly value?: T
  readonly error?: Error
}

/** Runs again when an input changes, and never returns the result for earlier inputs. */
export function useTask<T>(run: (signal: AbortSignal) => Promise<T>, inputs: readonly unknown[]): Task<T> {
  const current = useMemo(() => new AbortController(), inputs)
  const [ended, setEnded] = useState<Task<T> & { of: AbortController }>()
  useLayoutEffect(() => {
    const end = (task: Task<T>): void => {
      if (!current.signal.aborted) setEnded({ ...task, of: current })
    }
    run(current.signal).then(
      (value) => end({ value }),
      (error: Error) => end({ error }),
    )
    return () => current.abort()
  }, [current])
  return ended?.of === current ? ended : {}
}
