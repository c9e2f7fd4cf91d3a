/** Reads the records of a Consul cluster and notes what will not work here as it did there. Pure. */
import { about, refusalsOf, type Finding, type Findings } from '../../archive/finding.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import { agentServiceJson } from '../../consul-json/service.ts'
import type { ListedRecord, ServiceRecord, Stamped, Table, TableRef } from '../../state/index.ts'
import { Content } from './content.ts'

/** The default of `limits.kv_max_value_size` in both products. */
const valueBytesMax = 512 * 1024

interface Declarations {
  readonly tables: readonly Table[]
  readonly findings: readonly Findings[]
}

export class Survey {
  readonly content: Content
  readonly #ofFeatures: readonly Findings[]
  /** Records keyed by table name. */
  readonly #declared: ReadonlyMap<string, Stamped[]>
  readonly #refusedServices: string[] = []
  readonly #proxies: ServiceRecord[] = []
  readonly #longValues: string[] = []
  readonly #aliasChecks: string[] = []
  readonly #syncedNodes = new Set<string>()
  #hasNativeServices = false

  constructor({ tables, findings }: Declarations, nowMs: number) {
    this.content = new Content(tables, nowMs)
    this.#ofFeatures = findings
    this.#declared = new Map(tables.map(({ name }) => [name, []]))
  }

  add(listed: ListedRecord): void {
    this.content.add(listed)
    if (listed.type === 'declared') this.#declared.get(listed.table.name)?.push(listed.record)
    const { type, record } = listed
    if (type === 'service') this.#addService(record)
    if (type === 'check' && record.type === 'alias') this.#aliasChecks.push(`${record.id} on ${record.node}`)
    if (type === 'key' && (record.value?.length ?? 0) > valueBytesMax) this.#longValues.push(record.key)
  }

  /** Call this after the last record. */
  end(): this {
    this.content.end()
    return this
  }

  get hasProxies(): boolean {
    return this.#proxies.length > 0
  }

  get hasNativeServices(): boolean {
    return this.#hasNativeServices
  }

  findings(): readonly Finding[] {
    const recordsOf = <Row extends Stamped>({ name }: TableRef<Row>): readonly Row[] =>
      (this.#declared.get(name) ?? []) as Row[]
    return [
      ...about(this.#refusedServices, 'different', 'Agents reject these services when they register again'),
      ...this.#ofFeatures.flatMap((findings) => findings(recordsOf, this.#proxies)),
      ...about(
        [...this.#syncedNodes],
        'different',
        "The catalog sync of consul-k8s stops working, so dead pods would stay healthy. Give an agent kubernetes.register, with the sync's node as kubernetes.node",
      ),
      ...about(
        this.#longValues,
        'different',
        'These values are copied, but can only be written again with a larger limits.kv_max_value_size',
      ),
      ...about(
        this.#aliasChecks,
        'different',
        'Alias checks tolerate three failed requests to the servers before they become critical',
      ),
    ]
  }

  #addService(service: ServiceRecord): void {
    if (service.kind !== '') this.#proxies.push(service)
    if (service.connect?.native) this.#hasNativeServices = true
    if (service.meta?.['external-k8s-ns']) this.#syncedNodes.add(service.node)
    const name = `${service.id} on ${service.node}`
    const register = (): unknown => serviceRegistration(readServiceBody(agentServiceJson(service, '')))
    this.#refusedServices.push(...refusalsOf(name, register))
  }
}
