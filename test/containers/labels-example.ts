/** `examples/labels.yml` under a name of its own, on an engine that already runs. */
import { Resolver } from 'node:dns/promises'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { engineAddress } from '../../src/agent/local/docker-engine.ts'
import { findCompose, output } from './engine.ts'

const files = ['../../examples/labels.yml', 'labels.yml'].flatMap((file) => [
  '-f',
  join(import.meta.dirname, file),
])

export class LabelsExample {
  readonly #name = `proconsul-test-${process.pid}-labels`
  readonly #environment: NodeJS.ProcessEnv
  #agentAddress = ''

  constructor(image: string) {
    const { socketPath } = engineAddress().target as { readonly socketPath: string }
    const group = String(statSync(socketPath).gid)
    this.#environment = {
      IMAGE: image,
      DOCKER_SOCKET: socketPath,
      DOCKER_GID: group,
      HTTP_PORT: '0',
      DNS_PORT: '0',
    }
  }

  async compose(...args: readonly string[]): Promise<string> {
    return output([...(await findCompose()), '-p', this.#name, ...files, ...args], this.#environment)
  }

  async start(): Promise<void> {
    await this.compose('up', '--detach')
    const [agent] = await this.running('agent')
    if (!agent) throw new Error('the agent does not run')
    this.#agentAddress = agent.address
  }

  async running(service: string): Promise<readonly { readonly id: string; readonly address: string }[]> {
    const filters = [`project=${this.#name}`, `service=${service}`, 'oneoff=False'].map(
      (each) => `--filter=label=com.docker.compose.${each}`,
    )
    const ids = (await output(['docker', 'ps', '--quiet', ...filters])).split('\n').filter(Boolean)
    const format = '--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}'
    return Promise.all(
      ids.map(async (id) => ({ id, address: (await output(['docker', 'inspect', format, id])).trim() })),
    )
  }

  /** The addresses of a service in DNS, sorted. */
  async resolve(service = 'web'): Promise<readonly string[]> {
    const resolver = new Resolver({ timeout: 1_000, tries: 1 })
    resolver.setServers([`${this.#agentAddress}:8600`])
    try {
      return (await resolver.resolve4(`${service}.service.consul`)).toSorted()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOTFOUND') return []
      throw error
    }
  }

  async catalog(): Promise<unknown> {
    return (await fetch(`http://${this.#agentAddress}:8500/v1/catalog/services`)).json()
  }
}
