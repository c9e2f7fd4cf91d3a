import { join } from 'node:path'
import { fileWrites } from '../../../system/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import type { LocalService } from '../sidecars.ts'
import { readSavedService } from './consul-records.ts'
import { serviceJson } from '../../../consul-json/service.ts'
import { checkDataJson, readCheck } from '../../../consul-json/check.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { ConsulFiles } from './consul-files.ts'
import { type HeldCheck, noRules, rulesOf } from '../checks/held-check.ts'
import type { CheckAction, CheckRules } from '../../../ports/local-services.ts'
import { keyOf, type Kind, noteToken, type SavedToken, tokenFields } from '../registration-tokens.ts'
import { RemovalFiles } from '../sync/removal-files.ts'
import { RecordFolder } from './record-folder.ts'
import { type CheckState, StateJournal } from './state-journal.ts'
import type { ExpiredInstance } from '../expired-instances.ts'
import { readDefinedTags, withRegisteredTags, type DefinedTags } from '../own-tags.ts'

export interface Registered {
  readonly services: readonly LocalService[]
  readonly checks: readonly HeldCheck[]
  readonly states: readonly CheckState[]
  /** The secrets of the tokens that were used, by `keyOf`. */
  readonly tokens: ReadonlyMap<string, SavedToken>
}

/** Adds what Consul's files lack. */
export interface Saved extends Registered {
  /** The IDs of the registered services whose tags the catalog has not acknowledged. */
  readonly pendingTags: readonly string[]
  readonly definedTags: readonly DefinedTags[]
  readonly expired: readonly ExpiredInstance[]
  /** The ports of the sidecars in configuration files, by ID. */
  readonly sidecarPorts: ReadonlyMap<string, number>
}

/** Both are undefined for an agent that saves nothing. */
export interface Memory {
  readonly files: RegistrationFiles | undefined
  readonly registered: Saved | undefined
}

export const nothingRegistered: Saved = {
  services: [],
  checks: [],
  states: [],
  tokens: new Map(),
  pendingTags: [],
  definedTags: [],
  expired: [],
  sidecarPorts: new Map(),
}

/** Hosts with hundreds of services start sooner if many files are written concurrently. */
const savesAtOnce = 64

/** The directories `services`, `tags`, `expired`, `sidecar-ports`, `endings` and `checks` in the data directory; the last also has a journal of states. */
export class RegistrationFiles {
  readonly services: RecordFolder
  readonly checks: RecordFolder
  readonly tags: RecordFolder
  readonly expired: RecordFolder
  readonly sidecarPorts: RecordFolder
  readonly states: StateJournal
  readonly removals: RemovalFiles
  /** No agent has run with this data directory before. Known after `load`. */
  wereAbsent = false
  readonly #endingsFolder: RecordFolder
  readonly #consul: ConsulFiles
  readonly #log: Logger

  constructor(dataDir: string, log: Logger) {
    this.services = new RecordFolder(join(dataDir, 'services'), log)
    this.checks = new RecordFolder(join(dataDir, 'checks'), log)
    this.tags = new RecordFolder(join(dataDir, 'tags'), log)
    this.expired = new RecordFolder(join(dataDir, 'expired'), log)
    this.sidecarPorts = new RecordFolder(join(dataDir, 'sidecar-ports'), log)
    this.states = new StateJournal(join(dataDir, 'checks', 'states'), log)
    this.#endingsFolder = new RecordFolder(join(dataDir, 'endings'), log)
    this.removals = new RemovalFiles(log, this.#endingsFolder)
    this.#log = log
    this.#consul = new ConsulFiles(dataDir, log)
  }

  /** Includes registrations that Consul left behind and that were not imported before. */
  async load(): Promise<Saved> {
    await this.removals.load()
    const own = await this.#read()
    const consuls = await this.#consul.load()
    this.wereAbsent = this.services.wasAbsent && !consuls
    if (!consuls) return own
    const tokenOf = (kind: Kind, id: string): SavedToken | undefined => consuls.tokens.get(keyOf(kind, id))
    const saves = [
      ...consuls.checks.map((check) => () => {
        const { id } = check.data
        return this.checks.save(id, () => checkRecord(check, tokenOf('check', id)))
      }),
      ...consuls.services.map((service) => () => {
        const { id } = service
        return this.services.save(id, () =>
          serviceRecord(withRegisteredTags(service), tokenOf('service', id)),
        )
      }),
    ].values()
    const some = Array.from({ length: savesAtOnce }, async () => {
      for (const save of saves) await save()
    })
    await Promise.all(some)
    for (const state of consuls.states) this.states.write(state.id, state)
    await this.states.written()
    await this.#consul.done()
    return this.#read()
  }

  async #read(): Promise<Saved> {
    const tokens = new Map<string, SavedToken>()
    const pendingTags: string[] = []
    const services = await this.services.load((json) => {
      const service = serviceIn(json, tokens)
      if (service && membersOf(json)['HasPendingTags'] === true) pendingTags.push(service.id)
      return service
    })
    const checks = await this.checks.load((json) => checkIn(json, tokens))
    const [definedTags, expired, ports] = await Promise.all([
      this.tags.load(readDefinedTags),
      this.expired.load(readExpired),
      this.#readSidecarPorts(),
    ])
    return {
      services,
      checks,
      states: await this.states.load(),
      tokens,
      pendingTags,
      definedTags,
      expired,
      sidecarPorts: new Map(ports),
    }
  }

  /** The first start after an upgrade creates the directory. A full disk must not prevent that start. */
  #readSidecarPorts(): Promise<(readonly [string, number])[]> {
    return this.sidecarPorts.load(readSidecarPort).catch((error: unknown) => {
      this.#log.warn('cannot read the saved ports of sidecars, so they may change', { error })
      return []
    })
  }

  /** Resolves when no writes are pending, whether they succeeded or not, or when the disk stalls. */
  async idle(): Promise<void> {
    const folders = [
      this.services,
      this.checks,
      this.tags,
      this.expired,
      this.sidecarPorts,
      this.#endingsFolder,
    ]
    const records = fileWrites.unlessStalled(() => Promise.all(folders.map((each) => each.idle())))
    await Promise.all([records.catch(() => {}), this.states.close()])
  }
}

export function serviceRecord(service: LocalService, token?: SavedToken, hasPendingTags = false): unknown {
  return {
    Service: serviceJson(service),
    LocallyRegisteredAsSidecar: service.isSidecar,
    RegisteredTags: service.registeredTags,
    HasPendingTags: hasPendingTags || undefined,
    ...tokenFields(token),
  }
}

export function checkRecord({ data, action, ...rules }: HeldCheck, token?: SavedToken): unknown {
  return { Check: checkDataJson(data), action, rules, ...tokenFields(token) }
}

export function expiredRecord({ services, checks, tokens, ...others }: ExpiredInstance): unknown {
  return {
    ...others,
    services: services.map((service) => serviceRecord(service, tokens.get(keyOf('service', service.id)))),
    checks: checks.map((check) => checkRecord(check, tokens.get(keyOf('check', check.data.id)))),
  }
}

export function sidecarPortRecord({ id, port, isSidecar }: LocalService): unknown {
  return isSidecar ? { ID: id, Port: port } : undefined
}

function readSidecarPort(json: unknown): readonly [string, number] | undefined {
  const { ID, Port } = membersOf(json)
  return Number.isInteger(Port) ? [text(ID), Port as number] : undefined
}

function readExpired(json: unknown): ExpiredInstance | undefined {
  const { removedAtMs, checkId, services, checks } = membersOf(json)
  if (typeof removedAtMs !== 'number' || !Array.isArray(services) || !Array.isArray(checks)) return undefined
  const tokens = new Map<string, SavedToken>()
  const [service, ...sidecars] = services.flatMap((each) => serviceIn(each, tokens) ?? [])
  const held = checks.flatMap((each) => checkIn(each, tokens) ?? [])
  // An instance without one of its checks could count as healthy.
  if (!service || held.length < checks.length) return undefined
  return {
    removedAtMs,
    checkId: text(checkId),
    services: [service, ...sidecars],
    checks: held,
    tokens,
  }
}

function serviceIn(json: unknown, tokens: Map<string, SavedToken>): LocalService | undefined {
  const service = readSavedService(membersOf(json))
  if (service) noteToken(tokens, keyOf('service', service.id), json)
  const tags = membersOf(json)['RegisteredTags']
  return service && Array.isArray(tags)
    ? { ...service, registeredTags: tags.map((tag) => text(tag)) }
    : service
}

function checkIn(json: unknown, tokens: Map<string, SavedToken>): HeldCheck | undefined {
  const check = readHeldCheck(json)
  if (check) noteToken(tokens, keyOf('check', check.data.id), json)
  return check
}

function readHeldCheck(value: unknown): HeldCheck | undefined {
  const json = membersOf(value)
  const data = readCheck(json['Check'])
  const action = readAction(json['action'])
  if (!data || (!action && data.type !== 'maintenance')) return undefined
  return { data, action, ...rulesOf({ ...noRules, ...(membersOf(json['rules']) as Partial<CheckRules>) }) }
}

function readAction(value: unknown): CheckAction | undefined {
  const json = membersOf(value)
  const kind = text(json['kind'])
  if (!Object.hasOwn(fieldsOf, kind)) return undefined
  const fields = Object.entries(fieldsOf[kind as CheckAction['kind']])
  return fields.every(([name, type]) => typeof json[name] === type)
    ? (json as unknown as CheckAction)
    : undefined
}

const timing = { intervalMs: 'number', timeoutMs: 'number' }

/** The fields that every check of a kind has; `tls` is optional. */
const fieldsOf: Readonly<Record<CheckAction['kind'], Readonly<Record<string, string>>>> = {
  ttl: { ttlMs: 'number' },
  http: {
    ...timing,
    url: 'string',
    method: 'string',
    headers: 'object',
    body: 'string',
    followsRedirects: 'boolean',
    tls: 'object',
  },
  tcp: { ...timing, address: 'string' },
  udp: { ...timing, address: 'string' },
  grpc: { ...timing, address: 'string' },
  h2ping: { ...timing, address: 'string' },
  script: { ...timing, args: 'object' },
  docker: { ...timing, container: 'string', args: 'object' },
  os_service: { ...timing, name: 'string' },
  alias: { node: 'string', service: 'string' },
}
