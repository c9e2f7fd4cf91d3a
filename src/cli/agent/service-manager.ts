/**
 * Tells systemd that the agent is starting, and then that it is ready, for units with `Type=notify`. Consul's units have
 * it, and systemd stops an agent that does not report. systemd accepts messages from the main process; from others only
 * if the unit has `NotifyAccess=all`, or from root.
 */
import { closeSync } from 'node:fs'
import { promisify } from 'node:util'
import { loadDatagramCalls } from '../../base/node-internals/libc.ts'
import type { Stop } from '../../base/stop.ts'
import { childProcess } from '../../base/system/child-process.ts'

/** Generous, because loading a large state may keep timers from running. */
const extensionMs = 300_000
const extendEveryMs = 30_000
/** An agent that is not ready after an hour is stuck, and systemd should restart it. */
const extensionsMax = 120

/** Constants of Linux. */
const family = 1
const datagrams = 2
const closedOnExec = 0o2000000

/** `socket` is the value of `NOTIFY_SOCKET`. Rejects if the message cannot be sent, or if systemd may ignore it. */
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

async function notify(socket: string, text: string): Promise<void> {
  const sent = await send(socket, text).catch(() => undefined)
  if (sent === undefined) return notifyByHelper(socket, text)
  if (sent < 0) throw new Error(`${socket} accepts no messages`)
}

/** Node.js has no Unix datagram sockets. Rejects on releases that cannot call C functions. */
async function send(socket: string, text: string): Promise<number> {
  const system = await loadDatagramCalls()
  const path = Buffer.from(socket.replace(/^@/, '\0'))
  const address = Buffer.concat([new Uint8Array(Uint16Array.of(family).buffer), path])
  const message = Buffer.from(text)
  const file = system.socket(family, datagrams + closedOnExec, 0)
  try {
    return Number(system.sendto(file, message, BigInt(message.length), 0, address, address.length))
  } finally {
    closeSync(file)
  }
}

async function notifyByHelper(socket: string, text: string): Promise<void> {
  const cause = `Node.js ${process.version} cannot send the message itself (this needs 26.1 or newer)`
  try {
    await promisify(childProcess().execFile)('systemd-notify', [text], {
      env: { ...process.env, NOTIFY_SOCKET: socket },
    })
  } catch (error) {
    throw new Error(`${cause}, and systemd-notify failed: ${(error as Error).message.trim()}`, {
      cause: error,
    })
  }
  if (process.getuid?.() === 0) return
  throw new Error(
    `${cause}; systemd-notify sent it, which systemd accepts only with NotifyAccess=all in the unit`,
  )
}
