/**
 * Tells systemd that the agent is starting, and then that it is ready, for units with `Type=notify`. Consul's units have
 * it, and systemd stops an agent that does not report. systemd accepts messages only from the main process.
 */
import { closeSync } from 'node:fs'
import { loadDatagramCalls } from '../../system/node-internals/libc.ts'
import type { Stop } from '../../base/stop.ts'

/** Generous, because loading a large state may keep timers from running. */
const extensionMs = 300_000
const extendEveryMs = 30_000
/** An agent that is not ready after an hour is stuck, and systemd should restart it. */
const extensionsMax = 120

/** Constants of Linux. */
const family = 1
const datagrams = 2
const closedOnExec = 0o2000000

/** `socket` is the value of `NOTIFY_SOCKET`. Rejects if the message cannot be sent. */
export const notifyReady = (socket: string): Promise<void> => notify(socket, 'READY=1')

/**
 * By default, systemd allows 90 s for a start. The wait for the host's name alone may take two minutes, and the agent
 * would be killed at every attempt. `notifyReady` reports a socket that does not work.
 */
export function extendStartTimeout(socket: string): Stop {
  let extensions = 0
  const extend = (): void => {
    notify(socket, `EXTEND_TIMEOUT_USEC=${extensionMs * 1_000}`).catch(() => {})
    if (++extensions === extensionsMax) clearInterval(timer)
  }
  const timer = setInterval(extend, extendEveryMs)
  extend()
  return () => clearInterval(timer)
}

/** Node.js has no Unix datagram sockets. */
async function notify(socket: string, text: string): Promise<void> {
  const system = await loadDatagramCalls()
  const path = Buffer.from(socket.replace(/^@/, '\0'))
  const address = Buffer.concat([new Uint8Array(Uint16Array.of(family).buffer), path])
  const message = Buffer.from(text)
  const file = system.socket(family, datagrams + closedOnExec, 0)
  try {
    const sent = system.sendto(file, message, BigInt(message.length), 0, address, address.length)
    if (Number(sent) < 0) throw new Error(`${socket} accepts no messages`)
  } finally {
    closeSync(file)
  }
}
