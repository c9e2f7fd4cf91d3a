import type { Stop } from '../base/stop.ts'

export interface FollowFailure {
  /** What is followed, such as `the certificate of "web"`. */
  readonly subject: string
  readonly error: Error
  readonly denialRemedy?: (() => string) | undefined
}

/** Connects the loops that follow remote data to their agent. */
export interface FollowMonitor {
  /** `loop` identifies the caller. Without a failure, the loop is following its source again, or has stopped. */
  report(loop: object, failure: FollowFailure | undefined): void
  /** Calls `run` when a token of the agent or its configuration has changed. */
  onInputChange(run: () => void): Stop
}
