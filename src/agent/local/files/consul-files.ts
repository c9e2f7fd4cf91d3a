/** Imports the services and checks that Consul left in the data directory. */
import { createHash } from 'node:crypto'
import { readFile, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Logger } from '../../../base/logger.ts'
import { readConsulCheck, readConsulService, readConsulState } from './consul-records.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { keyOf, noteToken, type SavedToken } from '../registration-tokens.ts'
import type { Registered } from './registration-files.ts'
import { replaceFile } from '../../../system/files/replace-file.ts'

/** The MD5 or SHA-256 hash of an ID. Our own files end in `.json`. */
const fileName = /^(?:[0-9a-f]{32}|[0-9a-f]{64})$/

interface ConsulFile {
  /** Relative to the data directory. */
  readonly path: string
  readonly json: Readonly<Record<string, unknown>>
  /** The file is new, or has changed since the last import. */
  readonly isNew: boolean
}

type Files = Readonly<Record<'services' | 'checks' | 'states', readonly ConsulFile[]>>

/**
 * Consul's files stay unchanged, so that the operator can roll back. A list in the data directory records which files were imported and
 * their content. Each is imported only once; otherwise later deregistrations would be undone at the next start.
 */
export class ConsulFiles {
  readonly #dataDir: string
  readonly #log: Logger
  #before: Readonly<Record<string, unknown>> = {}
  readonly #now: Record<string, string> = {}

  constructor(dataDir: string, log: Logger) {
    this.#dataDir = dataDir
    this.#log = log
  }

  /** What Consul wrote since the last import; undefined if there is nothing. */
  async load(): Promise<Registered | undefined> {
    this.#before = membersOf(parse(await readFile(this.#listFile, 'utf8').catch(() => '')))
    const [services, checks, states] = [
      await this.#read('services'),
      await this.#read('checks'),
      await this.#read('checks/state'),
    ]
    const all = [...services, ...checks, ...states]
    return all.some(({ isNew }) => isNew) ? this.#decode({ services, checks, states }) : undefined
  }

  /** Call when everything that `load` returned has been saved. */
  async done(): Promise<void> {
    await replaceFile(this.#listFile, `${JSON.stringify(this.#now, undefined, 2)}\n`)
  }

  get #listFile(): string {
    return join(this.#dataDir, 'taken-over-from-consul.json')
  }

  async #read(folder: string): Promise<ConsulFile[]> {
    const names = await readdir(join(this.#dataDir, folder)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return []
      throw error
    })
    const paths = names.filter((name) => fileName.test(name)).map((name) => `${folder}/${name}`)
    const files: ConsulFile[] = []
    for (const path of paths) {
      const content = await readFile(join(this.#dataDir, path), 'utf8')
      const digest = createHash('sha256').update(content).digest('hex')
      this.#now[path] = digest
      files.push({ path, json: membersOf(parse(content)), isNew: this.#before[path] !== digest })
    }
    return files
  }

  #decode(files: Files): Registered {
    const refused = new Set<string>()
    const services = files.services.flatMap((file) => {
      const service = readConsulService(file.json)
      if (typeof service !== 'string') return file.isNew ? [service] : []
      refused.add(text(membersOf(file.json['Service'])['ID']))
      return this.#refuse(file, service)
    })
    const checks = files.checks.flatMap((file) => {
      const check = readConsulCheck(file.json)
      if (typeof check === 'string') return this.#refuse(file, check)
      return file.isNew && !refused.has(check.data.serviceId) ? [check] : []
    })
    const states = files.states.filter(({ isNew }) => isNew).map(({ json }) => readConsulState(json))
    this.#report(services, checks)
    const tokens = new Map<string, SavedToken>()
    for (const { json } of files.services) noteToken(tokens, keyOf('service', idOf(json)), json)
    for (const { json } of files.checks) noteToken(tokens, keyOf('check', idOf(json)), json)
    return { services, checks, states, tokens }
  }

  #refuse({ path, json, isNew }: ConsulFile, reason: string): [] {
    if (isNew) {
      this.#log.warn('could not import a registration from Consul', { id: idOf(json), file: path, reason })
    }
    return []
  }

  #report(services: Registered['services'], checks: Registered['checks']): void {
    this.#log.info('imported the Consul registrations on this host', {
      services: services.map(({ id }) => id),
      checks: checks.map(({ data }) => data.id),
    })
    this.#log.info(
      'to go back to Consul, stop this agent and delete services/*.json, checks/*.json and checks/states first',
      { folder: this.#dataDir },
    )
  }
}

/** Returns the ID of a service or check record. */
function idOf(json: ConsulFile['json']): string {
  return text(membersOf(json['Service'])['ID']) || text(membersOf(json['Check'])['CheckID'])
}

function parse(content: string): unknown {
  try {
    return JSON.parse(content)
  } catch {
    return undefined // The caller reports the file.
  }
}
