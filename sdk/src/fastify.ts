/** `@proconsul/client/fastify`: see README.md. */
import { Client } from './client.ts'
import type { ServerLike } from './registration/drain.ts'
import type { Registration, ServiceOptions } from './registration/registration.ts'
import { onStop } from './registration/signals.ts'
import { backoff, pause } from './transport/pause.ts'

/** The part of a Fastify instance that the plugin uses. */
export interface FastifyLike {
  readonly server: ServerLike
  addHook(name: 'onListen' | 'preClose' | 'onClose', run: () => Promise<void>): unknown
  close(): PromiseLike<unknown>
}

export interface FastifyServiceOptions extends Omit<ServiceOptions, 'server' | 'port'> {
  /** Default: the agent on this host. */
  readonly client?: Client | undefined
}

/** Registers the service when the application listens. `app.close()` and SIGTERM drain it first. */
export default function proconsul(
  app: FastifyLike,
  { client = new Client(), signals = true, ...service }: FastifyServiceOptions,
  done: () => void,
): void {
  let registration: Registration | undefined
  let registering: Promise<void> | undefined
  const closing = new AbortController()
  const forget = signals
    ? onStop(async () => {
        await app.close()
      })
    : () => {}
  // Fastify closes the server itself, after other plugins had their turn.
  const rest = { server: app.server, closesServer: false, signals: false }
  /** Fastify ignores errors of this hook, so the application would run without being registered. */
  const register = async (): Promise<void> => {
    for (let failures = 0; !registration && !closing.signal.aborted; failures += 1) {
      try {
        registration = await client.register({ ...service, ...rest })
      } catch (error) {
        client.problem(error)
        await pause(backoff(failures), closing.signal, true).catch(() => {})
      }
    }
  }
  app.addHook('onListen', async () => {
    registering = register()
  })
  app.addHook('preClose', async () => {
    closing.abort()
    await registering
    await registration?.retire()
  })
  app.addHook('onClose', async () => {
    await registration?.close()
    forget()
  })
  done()
}
