/**
 * Releasing a TLS connection and its streams takes about 0.2 ms. Thousands end in the same turn when a proxy in front of
 * them restarts, which would delay Raft's heartbeats as a storm of handshakes does.
 */
import type { Socket } from 'node:net'
import { deferClosing } from '../system/node-internals/sockets.ts'
import { processLocal } from '../base/process-local.ts'

const stepsPerTurn = 32

const steps = processLocal(() => ({ inTurn: 0, waiting: [] as (() => void)[] }))

/** The socket counts as destroyed immediately. If many others close too, it is released, and emits `close`, a few turns later. */
export function paceClose(socket: Socket): void {
  deferClosing(socket, pace)
}

function pace(step: () => void): void {
  if (steps.inTurn === 0) setImmediate(nextTurn)
  if (steps.inTurn >= stepsPerTurn) return void steps.waiting.push(step)
  steps.inTurn += 1
  step()
}

function nextTurn(): void {
  steps.inTurn = 0
  for (const step of steps.waiting.splice(0, stepsPerTurn)) pace(step)
}
