/** A port or Unix socket that the proxy keeps open. */
import { chmodSync, lstatSync, rmSync } from 'node:fs'
import { createServer, type Server, type Socket } from 'node:net'
import { connectAddress } from '../../../net/dial/connect.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import { systemTimers } from '../../../follow/follow.ts'
import { formatSocket, type SocketAddress } from './plan.ts'
import { ignore, socketOptions } from './relay.ts'

const retryMs = 1_000
const backlog = 4_096

/** Accepted sockets are paused. An address that is in use is retried. Open connections outlive the listener. */
export function listen(address: SocketAddress, log: Logger, accept: (socket: Socket) => void): () => void {
  const cancellation = new Cancellation()
  const fields = { address: formatSocket(address) }
  const run = async (): Promise<void> => {
    let reported = ''
    while (!cancellation.cancelled) {
      const server = createServer({ ...socketOptions, pauseOnConnect: true }, (socket) =>
        accept(socket.on('error', ignore)),
      )
      try {
        await open(server, address)
        server.on('error', (error) => log.error('cannot accept a connection', { ...fields, error }))
        log.info('listening', fields)
        cancellation.onCancel(() => server.close(ignore))
        cancellation.onCancel(() => log.info('no longer listening', fields))
        return
      } catch (error) {
        server.close(ignore)
        const { message } = error as Error
        if (message !== reported)
          log.error('cannot listen; retrying every second', { ...fields, error: message })
        reported = message
        await pause(systemTimers, retryMs, cancellation)
      }
    }
  }
  void run()
  return () => cancellation.cancel()
}

async function open(server: Server, address: SocketAddress): Promise<void> {
  const mode = 'path' in address ? modeOf(address.mode) : undefined
  if ('path' in address) await removeStale(address.path)
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen({ ...address, backlog }, resolve)
  })
  // This runs in the turn of the event loop that created the file.
  if ('path' in address && mode !== undefined) chmodSync(address.path, mode)
}

function modeOf(text: string | undefined): number | undefined {
  if (!text) return undefined
  if (/^0?[0-7]{3}$/.test(text)) return Number.parseInt(text, 8)
  throw new Error(`LocalBindSocketMode is ${JSON.stringify(text)}; expected an octal mode such as 0600`)
}

/** Removes a socket left behind by a killed proxy. Other files, and sockets in use, are not touched. */
async function removeStale(path: string): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return
  const isStale = await new Promise<boolean>((resolve) => {
    const probe = connectAddress({ path }).on('connect', () => resolve(!probe.destroy()))
    probe.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'))
  })
  if (isStale) rmSync(path, { force: true })
}
