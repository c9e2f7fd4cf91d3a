import type { ReadonlySignal } from '@preact/signals'

/** Renders the current component again when the signal changes. */
export const track = (signal: ReadonlySignal<unknown>): unknown => signal.value
