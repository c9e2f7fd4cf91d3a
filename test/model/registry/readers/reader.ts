import { setTimeout as pause } from 'node:timers/promises'
import type { Answer, Asker } from '../../spec/answers.ts'
import type { World } from '../../spec/world.ts'

/** One way to learn one thing, at one agent. */
export interface Reader extends Asker {
  readonly name: string
  /** What the model expects. */
  readonly answer: Answer
  readonly ageMaxMs: number
  /** It must answer while all servers are away. */
  readonly outlastsServers: boolean
  /** Whether this failure is as good as the expected answer. */
  mayFailWith?(error: Error, world: World): boolean
  /** It is asked only when things are quiet. */
  readonly isCostly?: boolean
  /** Starts what it needs until the run ends, and returns its question. That throws if there is no answer. */
  start(end: AbortSignal): Read
}

export type Read = (signal: AbortSignal) => Promise<readonly string[]>

/** An answer that is wrong whatever it contains. */
export class WrongAnswer extends Error {}

/** For readers that are told of changes: their answer is the last one that `listen` gave. It runs again after an error. */
export function following(
  listen: (tell: (rows: readonly string[]) => void, end: AbortSignal) => Promise<void>,
): Reader['start'] {
  return (end) => {
    let latest: readonly string[] | undefined
    let failure: unknown = new Error('no answer yet')
    void (async () => {
      while (!end.aborted) {
        await listen((rows) => (latest = rows), end).catch((error: unknown) => (failure = error))
        await pause(200)
      }
    })()
    return () => (latest ? Promise.resolve(latest) : Promise.reject(failure))
  }
}
