import type { Clock } from '../../src/base/clock.ts'
import { silentLogger, type Logger } from '../../src/base/logger.ts'
import { TaskLoop, type Repeat } from '../../src/server/leader/task-loop.ts'
import type { StateReader } from '../../src/state/index.ts'

/** Runs tasks as a leader with this state does. */
export function repeatOn(state: StateReader, clock: Clock, log: Logger = silentLogger): Repeat {
  return new TaskLoop({ state, clock, log }).repeat
}
