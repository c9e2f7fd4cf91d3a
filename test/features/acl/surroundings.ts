import { silentLogger, type Fields, type Logger } from '../../../src/base/logger.ts'
import { ManualClock } from '../../support/manual-clock.ts'

/** A clock that stands still, and a log that keeps its warnings. */
export class TestSurroundings {
  readonly clock: ManualClock
  readonly warnings: Fields[] = []
  readonly log: Logger = {
    ...silentLogger,
    warn: (sentence, fields) => void this.warnings.push({ sentence, ...fields }),
  }

  constructor(clock = new ManualClock()) {
    this.clock = clock
  }
}

/** Skips the pauses between fetches. Longer timers wait for `advance`, so a real server is never too slow. */
export class HastyClock extends ManualClock {
  override after(delayMs: number, run: () => void): () => void {
    const cancel = super.after(delayMs, run)
    if (delayMs <= 1_000) this.soon(() => this.advance(delayMs))
    return cancel
  }
}
