/** An agent as its operator handles it: a configuration file, commands and restarts. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AgentProcess, run } from '../support/agent-process.ts'

export type Settings = Readonly<Record<string, unknown>>

const isBlock = (value: unknown): value is Settings => typeof value === 'object' && !Array.isArray(value)

function merged(old: Settings, changes: Settings): Settings {
  const changed = Object.entries(changes).map(
    ([key, value]) => [key, isBlock(value) && isBlock(old[key]) ? merged(old[key], value) : value] as const,
  )
  return { ...old, ...Object.fromEntries(changed) }
}

interface Operator {
  readonly folder: string
  readonly token: string
}

export class Host extends AgentProcess {
  readonly folder: string
  readonly #operator: Operator
  #settings: Settings = {}

  constructor(address: string, name: string, operator: Operator) {
    const folder = join(operator.folder, name)
    super(address, name, [`-config-file=${folder}/agent.json`])
    mkdirSync(folder)
    this.folder = folder
    this.#operator = operator
    this.configure({ data_dir: join(folder, 'data') })
  }

  /** Merges blocks. Undefined removes a setting. */
  configure(changes: Settings): void {
    this.#settings = merged(this.#settings, changes)
    writeFileSync(join(this.folder, 'agent.json'), JSON.stringify(this.#settings))
  }

  /** Runs a command with the operator's token, and returns its output. `more` are arguments with spaces. */
  async cli(line: string, ...more: string[]): Promise<string> {
    const environment = { CONSUL_HTTP_ADDR: `${this.host}:8500`, CONSUL_HTTP_TOKEN: this.#operator.token }
    const { code, stdout, stderr } = await run([...line.split(' '), ...more], environment)
    if (code !== 0) throw new Error(`${this.name}: ${line}: exit code ${code}: ${stdout}${stderr}`)
    return stdout
  }

  /** Sends a request such as `GET /v1/kv/a`. Throws unless the status is 200. */
  async ask<T>(line: string, body?: object, token = this.#operator.token): Promise<T> {
    const [method = '', target = ''] = line.split(' ')
    const headers = { 'x-consul-token': token, connection: 'close' }
    const reply = await fetch(`http://${this.host}:8500${target}`, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    })
    const text = await reply.text()
    if (reply.status !== 200) throw new Error(`${this.name}: ${line}: ${reply.status} ${text}`)
    return (reply.headers.get('content-type')?.includes('json') && text ? JSON.parse(text) : text) as T
  }
}
