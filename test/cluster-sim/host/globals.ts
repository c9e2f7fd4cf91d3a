/** Replaces what the scenario, the libraries and Node.js itself reach without the `require` of agents. */
import nodeCrypto from 'node:crypto'
import dgram from 'node:dgram'
import http from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import realTimerPromises from 'node:timers/promises'
import { monotonicMs, SimulatedDate } from './kernel/clock.ts'
import { isSimulating, kernel, notSimulated, type Kernel } from './kernel/kernel.ts'
import { timeoutSignal, timerPromises, timers, withArguments } from './kernel/timers.ts'
import { simulatedCrypto } from './modules/crypto.ts'
import { refusing } from './modules/restrict.ts'
import { serverMethods } from './network/server.ts'
import { connect } from './network/socket.ts'
import { createSocket } from './network/udp.ts'
import type { Undo } from './world.ts'

const realNextTick = process.nextTick
const realRandom = Math.random

/** What the garbage collector has removed differs from run to run. */
class StrongRef<T> {
  readonly #target: T

  constructor(target: T) {
    this.#target = target
  }

  deref(): T {
    return this.#target
  }
}

class IdleFinalizationRegistry {
  register(): void {}
  unregister(): void {}
}

/** A library may keep this function and `random`, and use them after the run. */
function nextTick(run: (...given: unknown[]) => void, ...given: unknown[]): void {
  if (isSimulating()) kernel().nextTick(withArguments(run, given))
  else realNextTick(run, ...given)
}

function random(): number {
  return isSimulating() ? (kernel().current?.random.next() ?? 0.5) : realRandom()
}

const { getRandomValues, randomBytes, randomInt, randomUUID } = simulatedCrypto
const subtleMethods = Object.getOwnPropertyNames(Object.getPrototypeOf(crypto.subtle))

const replacements: readonly (readonly [target: object, members: object])[] = [
  [globalThis, { ...timers, Date: SimulatedDate }],
  [globalThis, { WeakRef: StrongRef, FinalizationRegistry: IdleFinalizationRegistry }],
  [globalThis, refusing('globalThis', ['fetch', 'CompressionStream', 'DecompressionStream'])],
  [process, { nextTick }],
  [Math, { random }],
  [AbortSignal, { timeout: timeoutSignal }],
  [performance, { now: monotonicMs, eventLoopUtilization: () => ({ active: 0, idle: 0, utilization: 0 }) }],
  [crypto, { randomUUID, getRandomValues }],
  [nodeCrypto, { randomBytes, randomInt, randomUUID }],
  [crypto.subtle, refusing('crypto.subtle', subtleMethods)],
  [realTimerPromises, timerPromises],
  [net, { connect, createConnection: connect }],
  [net.Server.prototype, serverMethods],
  [net.Socket.prototype, { connect: () => notSimulated('a real TCP socket') }],
  [dgram, { createSocket }],
  [dgram.Socket.prototype, refusing('dgram.Socket', ['bind', 'connect', 'send'])],
  [http.Agent.prototype, { createConnection: (options: Parameters<typeof connect>[0]) => connect(options) }],
]

export function replaceGlobals(running: Kernel): Undo {
  const undos = [
    ...replacements.map(([target, members]) => replaceMembers(target, members)),
    replaceListeners('uncaughtException', (error) => running.crash(error)),
    replaceListeners('unhandledRejection', (error, promise) =>
      running.rejections.set(promise as Promise<unknown>, error),
    ),
    replaceListeners('rejectionHandled', (promise) => running.rejections.delete(promise as Promise<unknown>)),
  ]
  syncBuiltinESMExports()
  return () => {
    for (const undo of undos) undo()
    syncBuiltinESMExports()
  }
}

function replaceMembers(target: object, members: object): Undo {
  const originals = Object.keys(members).map(
    (key) => [key, Object.getOwnPropertyDescriptor(target, key)] as const,
  )
  Object.defineProperties(target, Object.getOwnPropertyDescriptors(members))
  return () => {
    for (const [key, original] of originals) {
      if (original) Object.defineProperty(target, key, original)
      else Reflect.deleteProperty(target, key)
    }
  }
}

/** Those of the test runner would report the crash of a simulated process. */
function replaceListeners(event: string, listener: (...given: unknown[]) => void): Undo {
  const emitter: NodeJS.EventEmitter = process
  const originals = emitter.rawListeners(event) as (() => void)[]
  emitter.removeAllListeners(event).on(event, listener)
  return () => {
    emitter.off(event, listener)
    for (const original of originals) emitter.on(event, original)
  }
}
