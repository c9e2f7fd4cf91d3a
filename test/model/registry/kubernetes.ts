/**
 * The Kubernetes cluster of a site. Each pod has a Service of its own with a node port, so that one object holds its port, tags
 * and weight, and they change together.
 */
import { hash } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { FakeApi } from '../../features/kubernetes/fake-api.ts'
import { anEndpoint, aNode, aService, aSlice, type PodState } from '../../features/kubernetes/objects.ts'
import type { CatalogOperation } from '../spec/operations.ts'
import type { Registration } from '../spec/world.ts'
import type { Setting } from './registrations.ts'

export class Kubernetes {
  /** The text of the file. */
  readonly kubeconfig: string
  readonly #api: FakeApi

  private constructor(api: FakeApi, kubeconfig: string) {
    this.#api = api
    this.kubeconfig = kubeconfig
  }

  static async start(host: string): Promise<Kubernetes> {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-model-'))
    const api = await FakeApi.start(join(folder, 'kubeconfig'), host)
    const kubeconfig = readFileSync(join(folder, 'kubeconfig'), 'utf8')
    rmSync(folder, { recursive: true })
    api.put(aNode('worker', { InternalIP: host }))
    return new Kubernetes(api, kubeconfig)
  }

  stop(): Promise<void> {
    return this.#api.stop()
  }

  setAway(isAway: boolean): void {
    this.#api.refuse = () => (isAway ? 503 : undefined)
    if (isAway) this.#api.expireWatches()
  }

  perform(operation: CatalogOperation, setting: Setting): void {
    if (!('id' in operation)) throw new Error(`Kubernetes has no ${operation.type}`)
    const pod = setting.names.real(operation.id)
    const setState = (state: PodState): void => this.#api.put(aSlice(pod, [anEndpoint(pod, state)]))
    if (operation.type === 'register') this.#putService(pod, operation, setting)
    if ('status' in operation) return setState(operation.status === 'passing' ? 'ready' : 'unready')
    setState('terminating')
    this.#api.delete('services', `shop/${pod}`)
    this.#api.delete('endpointslices', `shop/${pod}-a`)
  }

  #putService(pod: string, instance: Registration, { names, window }: Setting): void {
    const { id, service, port, tags, weight, threshold } = instance
    const name = names.real(service)
    const [address] = (anEndpoint(pod) as { addresses: string[] }).addresses
    names.podIds.set(id, `${name}-${hash('sha1', `${name}-${address}`).slice(0, 12)}`)
    const annotations = {
      'service-name': name,
      'service-tags': tags.join(),
      'service-weight': String(weight),
      'service-meta-protect-window': window,
      ...(threshold > 0 && { 'service-meta-protect-threshold': String(threshold) }),
    }
    const spec = { type: 'NodePort', ports: [{ name: 'http', port: 80, nodePort: port }] }
    this.#api.put(aService(pod, { annotations, spec }))
  }
}
