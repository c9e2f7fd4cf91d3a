/** `node:diagnostics_channel`, with separate channels for each process. */
import { EventEmitter } from 'node:events'
import { current } from '../kernel/kernel.ts'
import type { Process } from '../kernel/process.ts'

type Subscriber = (message: unknown) => void

const byProcess = new WeakMap<Process, EventEmitter>()

function channels(): EventEmitter {
  const own = byProcess.get(current()) ?? new EventEmitter().setMaxListeners(0)
  byProcess.set(current(), own)
  return own
}

export const subscribe = (name: string, run: Subscriber): void => void channels().on(name, run)
export const unsubscribe = (name: string, run: Subscriber): void => void channels().off(name, run)
export const publish = (name: string, message: object): void => void channels().emit(name, message)
