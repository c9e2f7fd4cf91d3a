/** `docker-compose.yml` under a name of its own, and everything that comes of it. */
import { join } from 'node:path'
import { ApiClient } from '../../src/api/client/client.ts'
import { eventually } from '../support/eventually.ts'
import { findCompose, output, startEngine } from './engine.ts'

const root = join(import.meta.dirname, '../..')
/** Images are built and containers started by an engine that may be busy with others. */
const timeoutMs = 300_000

/** A line of `operator raft list-peers`. */
export interface Peer {
  readonly name: string
  readonly address: string
  readonly state: string
  readonly voter: string
  readonly trails: string
}

export class ComposeProject {
  readonly #name = `proconsul-test-${process.pid}`
  readonly #base = `${this.#name}-base`
  #command: readonly string[] = []
  #stopEngine = async (): Promise<void> => {}

  /** Builds the images, on a base that needs no download. */
  async build(): Promise<void> {
    this.#stopEngine = await startEngine()
    const files = ['docker-compose.yml', 'test/containers/compose.yml'].flatMap((file) => [
      '-f',
      join(root, file),
    ])
    this.#command = [...(await findCompose()), '-p', this.#name, ...files]
    await output([join(root, 'scripts/container-base.sh'), this.#base])
    await this.compose('build')
  }

  compose(...args: readonly string[]): Promise<string> {
    return output([...this.#command, ...args], { BASE: this.#base, PROCONSUL_PORT: '0' })
  }

  /** `proconsul ARGS` inside the container of a service. Compose would take a second to start. */
  async proconsul(service: string, ...args: readonly string[]): Promise<string> {
    const [id] = await this.#running(`label=com.docker.compose.service=${service}`)
    if (id === undefined) throw new Error(`no container of ${service} runs`)
    return output(['docker', 'exec', id, 'proconsul', ...args])
  }

  async #running(filter: string): Promise<readonly string[]> {
    const filters = [`label=com.docker.compose.project=${this.#name}`, filter].map(
      (each) => `--filter=${each}`,
    )
    return (await output(['docker', 'ps', '--quiet', ...filters])).split('\n').filter(Boolean)
  }

  /** The HTTP API of the client agent, at the port that it publishes. */
  async clientApi(): Promise<ApiClient> {
    return new ApiClient({ address: (await this.compose('port', 'client', '8500')).trim() })
  }

  /** The image of the agents, once they have been started. */
  async image(): Promise<string> {
    return (await this.compose('images', '--quiet', 'client')).trim()
  }

  /** The Raft group as the agent of this service tells it, once `accept` is content with it. */
  peers(
    service: string,
    what: string,
    accept: (peers: readonly Peer[]) => boolean,
  ): Promise<readonly Peer[]> {
    const look = async (): Promise<readonly Peer[] | false> => {
      const [, ...lines] = (await this.proconsul(service, 'operator', 'raft', 'list-peers'))
        .trimEnd()
        .split('\n')
      const peers = lines.map((line) => {
        const [name = '', , address = '', state = '', voter = '', , , trails = ''] = line.split(/ {2,}/)
        return { name, address, state, voter, trails }
      })
      return accept(peers) && peers
    }
    return eventually(what, look, timeoutMs)
  }

  /** Resolves when the engine calls all `count` containers healthy. */
  async healthy(count: number): Promise<void> {
    const look = async (): Promise<boolean> => (await this.#running('health=healthy')).length === count
    await eventually(`${count} healthy containers`, look, timeoutMs)
  }

  /** How often the engine started the container of a service again by itself. */
  async restarts(service: string): Promise<number> {
    const id = (await this.compose('ps', '--quiet', service)).trim()
    return Number(await output(['docker', 'inspect', '--format', '{{.RestartCount}}', id]))
  }

  /** Leaves nothing behind but the engine's build cache, however far `build` got. */
  async remove(): Promise<void> {
    try {
      if (this.#command.length === 0) return
      await this.compose('down', '--volumes', '--remove-orphans', '--rmi', 'all')
      // A build that failed leaves both behind, without a name.
      for (const what of ['container', 'image']) {
        await output(['docker', what, 'prune', '--force', '--filter', `label=proconsul.base=${this.#base}`])
      }
      await output(['docker', 'image', 'rm', '--force', this.#base])
    } finally {
      await this.#stopEngine()
    }
  }
}
