/**
 * After a change of `default_namespace`, saved registrations stay where the former default placed them, and
 * keep getting traffic there. Their programs now talk to another namespace, so somebody must be told.
 */
import { existsSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import pLimit from 'p-limit'
import { listSome } from '../../base/list-some.ts'
import type { Condition } from '../../domain/condition.ts'
import { replaceFile } from '../../system/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { list, object, text } from '../../records/decode.ts'
import type { LocalNamespaces } from './local-namespaces.ts'

const readSaved = object({ Default: text, Left: list(object({ Namespace: text, ID: text })) })
type Saved = ReturnType<typeof readSaved>

interface Parts {
  readonly locals: Pick<LocalNamespaces, 'get' | 'agentDefault'>
  /** Undefined if the agent saves nothing. */
  readonly file: string | undefined
  readonly log: Logger
}

const namesMax = 5

export class FormerDefault {
  readonly #parts: Parts
  #left: Saved['Left'] = []
  readonly #saves = pLimit(1)

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async load(): Promise<void> {
    const { locals } = this.#parts
    const { Default, Left } = await this.#read()
    this.#left = Left.filter(({ Namespace }) => Namespace !== locals.agentDefault)
    if (Default === locals.agentDefault) return
    const ids = [...(locals.get(Default)?.services().keys() ?? [])]
    this.#left = [...this.#left, ...ids.map((ID) => ({ Namespace: Default, ID }))]
    await this.#save()
  }

  conditions(): readonly Condition[] {
    const left = this.#current()
    if (left.length === 0) return []
    const names = left.map(({ Namespace, ID }) => `${JSON.stringify(ID)} in ${Namespace}`)
    const { agentDefault } = this.#parts.locals
    const message = `default_namespace is now ${agentDefault}, but earlier registrations still get traffic: ${listSome(names, namesMax)}; run 'proconsul services deregister -namespace=OLD -id=ID' here`
    const place = agentDefault === defaultNamespace ? {} : { namespace: agentDefault }
    return [{ code: 'namespace-changed', message, ...place }]
  }

  /** For the 404 to a heartbeat. Empty unless the check belongs to such a registration. */
  hintFor(checkId: string): string {
    const found = this.#current().find(({ Namespace, ID }) =>
      this.#parts.locals
        .get(Namespace)
        ?.checksForUpdate(checkId)
        .some(({ serviceId }) => serviceId === ID),
    )
    return found
      ? ` The agent's default_namespace has changed, and this check is still in the namespace ${found.Namespace}; deregister its service there, and register it again.`
      : ''
  }

  #current(): Saved['Left'] {
    const before = this.#left
    this.#left = before.filter(({ Namespace, ID }) =>
      this.#parts.locals.get(Namespace)?.registrations.isSaved(ID),
    )
    if (this.#left.length < before.length) void this.#save()
    return this.#left
  }

  async #read(): Promise<Saved> {
    const { file, log, locals } = this.#parts
    if (file === undefined || !existsSync(file)) return { Default: defaultNamespace, Left: [] }
    try {
      return readSaved(JSON.parse(await readFile(file, 'utf8')))
    } catch (error) {
      log.warn('cannot tell whether default_namespace has changed; delete the file', { file, error })
      return { Default: locals.agentDefault, Left: [] }
    }
  }

  #save(): Promise<void> {
    const { file, log, locals } = this.#parts
    const write = async (): Promise<void> => {
      if (file === undefined) return
      await mkdir(dirname(file), { recursive: true, mode: 0o700 })
      await replaceFile(
        file,
        JSON.stringify({ Default: locals.agentDefault, Left: this.#left } satisfies Saved),
      )
    }
    return this.#saves(write).catch((error: unknown) =>
      log.warn('cannot save default_namespace', { file, error }),
    )
  }
}
