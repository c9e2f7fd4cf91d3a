/** Reads the records of a Consul cluster and notes what will not work here as it did there. Pure. */
import { readPolicy } from '../../access/read-policy.ts'
import { compileSelector, jwtFields, kubernetesFields } from '../../features/acl/login/selector.ts'
import { rendered } from '../../features/queries/template.ts'
import { agentServiceJson } from '../../consul-json/service.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import { preparedQueryJson, readPreparedQuery } from '../../features/queries/json.ts'
import type { ListedRecord, ServiceRecord } from '../../state/index.ts'
import { Content } from './content.ts'

export type Trouble =
  | 'sidecar'
  | 'refused service'
  | 'long value'
  | 'refused policy'
  | 'refused query'
  | 'unsupported login'
  | 'invalid selector'
  | 'stricter selector'
  | 'alias check'

/** How the default of `limits.kv_max_value_size` is called in both products. */
const valueBytesMax = 512 * 1024

type Listed<Type> = Extract<ListedRecord, { readonly type: Type }>['record']

/** By the type of the auth method. Other types are not supported. */
const selectorFields = new Map([
  ['jwt', jwtFields],
  ['kubernetes', kubernetesFields],
])

export class Survey {
  readonly content: Content
  readonly #troubles = new Map<Trouble, string[]>()
  readonly #methodTypes = new Map<string, string>()
  readonly #bindingRules: Listed<'bindingRules'>[] = []

  constructor(nowMs: number) {
    this.content = new Content(nowMs)
  }

  add(listed: ListedRecord): void {
    this.content.add(listed)
    const { type, record } = listed
    if (type === 'service') this.#addService(record)
    if (type === 'check' && record.type === 'alias')
      this.#note('alias check', `${record.id} on ${record.node}`)
    if (type === 'key' && (record.value?.length ?? 0) > valueBytesMax) this.#note('long value', record.key)
    if (type === 'policies')
      this.#try('refused policy', record.name, () => readPolicy(record.rules, 'request'))
    if (type === 'prepared-query') {
      const body = Buffer.from(JSON.stringify(preparedQueryJson(record)))
      this.#try('refused query', record.name || record.id, () =>
        rendered(readPreparedQuery(body).query, record.name),
      )
    }
    if (type === 'bindingRules') this.#bindingRules.push(record)
    if (type === 'authMethods') {
      this.#methodTypes.set(record.name, record.type)
      if (!selectorFields.has(record.type)) this.#note('unsupported login', `${record.name} (${record.type})`)
    }
  }

  /** To be called after the last record, because rules may come before their auth method. */
  end(): this {
    this.content.end()
    for (const { id, authMethod, selector: source } of this.#bindingRules.splice(0)) {
      const fields = selectorFields.get(this.#methodTypes.get(authMethod) ?? '')
      if (!fields) continue
      const selector = compileSelector(source, fields)
      const name = `${id} of ${authMethod}`
      if ('fault' in selector) this.#note('invalid selector', `${name}: ${selector.fault}`)
      else if (selector.isStricterThanConsul) this.#note('stricter selector', name)
    }
    return this
  }

  /** What each trouble applies to, with the reason where it is not obvious. */
  get troubles(): ReadonlyMap<Trouble, readonly string[]> {
    return this.#troubles
  }

  #addService(service: ServiceRecord): void {
    const name = `${service.id} on ${service.node}`
    if (service.kind !== '') return this.#note('sidecar', name)
    this.#try('refused service', name, () =>
      serviceRegistration(readServiceBody(agentServiceJson(service, ''))),
    )
  }

  #try(trouble: Trouble, name: string, read: () => unknown): void {
    try {
      read()
    } catch (error) {
      this.#note(trouble, `${name}: ${(error as Error).message}`)
    }
  }

  #note(trouble: Trouble, name: string): void {
    const known = this.#troubles.get(trouble)
    if (known) known.push(name)
    else this.#troubles.set(trouble, [name])
  }
}
