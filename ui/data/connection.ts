/** The connection to the agent that the page came from. */
import { signal } from '@preact/signals'

/** Undefined while the agent responds. */
export const lostAt = signal<Date>()

/** The response status while something other than the agent responds, such as a proxy. Otherwise 0. */
export const foreignStatus = signal(0)
