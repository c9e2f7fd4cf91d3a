/** The part of Docker's API that the agent uses to follow containers. */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { Inspection } from '../../../src/features/docker/container.ts'
import { anInspection, type Wishes } from './inspections.ts'

export class MockEngine {
  readonly containers = new Map<string, Inspection>()
  /** The paths that were requested, without their query. */
  readonly asked: string[] = []
  /** The engine composes its answers to these paths, but holds them back. */
  holds: RegExp | undefined
  readonly held: (() => void)[] = []
  /** Answers as Podman 4.3 does. */
  isPodman = false
  /** Newer releases of Podman call a container that stops `running`, except in their filter. */
  hidesStopping = false
  /** Some releases of Podman answer the request for events only with the first of them. */
  holdsHead = false
  /** Each with the names of the events that it has asked for. */
  readonly #streams = new Map<ServerResponse, readonly string[]>()
  readonly #server = createServer((request, response) =>
    this.#answer(new URL(request.url ?? '', 'http://docker'), response),
  )
  readonly socketPath: string

  constructor(socketPath: string) {
    this.socketPath = socketPath
  }

  async start(): Promise<void> {
    await once(this.#server.listen(this.socketPath), 'listening')
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((closed) => this.#server.close(closed))
  }

  /** Without an action, the event is lost. */
  set(name: string, wishes: Wishes = {}, action?: string): void {
    this.containers.set(`id-${name}`, anInspection(name, wishes))
    if (action) this.emit(name, action)
  }

  remove(name: string, action?: string): void {
    this.containers.delete(`id-${name}`)
    if (action) this.emit(name, action)
  }

  emit(name: string, action: string, attributes: object = {}, type = 'container'): void {
    const line = JSON.stringify({
      Type: type,
      Action: action,
      Actor: { ID: `id-${name}`, Attributes: attributes },
    })
    const filtered = this.isPodman && action === 'die' ? 'died' : action.replace(/:.*/, '')
    const streams = [...this.#streams].filter(([, events]) => events.includes(filtered))
    // Lines do not care where chunks end.
    for (const [stream] of streams)
      for (const part of [line.slice(0, 9), `${line.slice(9)}\n`]) stream.write(part)
  }

  #answer({ pathname, searchParams }: URL, response: ServerResponse): void {
    const path = pathname.replace(/^\/v1\.44/, '')
    const filters = JSON.parse(searchParams.get('filters') ?? '{}') as Record<string, string[] | undefined>
    if (this.isPodman) response.setHeader('Libpod-Api-Version', '4.3.1')
    if (path === '/_ping') return void response.writeHead(200, { 'Api-Version': '1.44' }).end('OK')
    this.asked.push(path)
    if (path === '/events') {
      response.on('close', () => this.#streams.delete(response))
      this.#streams.set(response, filters['event'] ?? [])
      return this.holdsHead ? undefined : response.flushHeaders()
    }
    const found =
      path === '/containers/json'
        ? this.#list(filters['status'])
        : this.containers.get(path.split('/')[2] as string)
    const send = (): void => {
      const json = JSON.stringify(found ?? {})
      response
        .writeHead(found ? 200 : 404)
        .end(this.hidesStopping ? json.replaceAll('"stopping"', '"running"') : json)
    }
    if (this.holds?.test(path)) this.held.push(send)
    else send()
  }

  #list(statuses: readonly string[] | undefined): object[] {
    const chosen = [...this.containers.values()].filter(
      ({ State }) => statuses?.includes(State.Status) ?? true,
    )
    return chosen.map(({ Id, Name, State, NetworkSettings }) => ({
      Id,
      Names: [Name],
      State: State.Status,
      Status: `Up ${this.asked.length} seconds${State.Health ? ` (${State.Health.Status})` : ''}`,
      NetworkSettings,
    }))
  }
}
