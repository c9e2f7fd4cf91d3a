/** A real API server of Kubernetes without a node, on one loopback address. */
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { HttpClient } from '../../../src/net/http/client.ts'
import { trusting } from '../../../src/net/trust.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { Folder, Program } from '../program.ts'

export interface ApiServerOptions {
  /** Those of the controller manager, with `serviceaccount` among them. Without any it is not started. */
  readonly controllers?: readonly string[]
  /** Further ones for `kube-apiserver`. */
  readonly flags?: readonly string[]
}

export class ApiServer {
  readonly url: string
  /** As PEM. */
  readonly ca: string
  /** The file of an administrator. */
  readonly kubeconfig: string
  readonly #folder = new Folder()
  readonly #token = randomUUID()
  readonly #etcdUrl: string
  readonly #client: HttpClient
  readonly #flags: readonly string[]
  readonly #programs = new Map<string, Program>()

  private constructor(host: string, flags: readonly string[]) {
    const authority = new OpensslAuthority(join(this.#folder.path, 'ca'))
    const { cert, key } = authority.issue('api', { names: `IP:${host}` })
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const signer = this.#folder.write(
      'accounts.pem',
      String(privateKey.export({ type: 'pkcs1', format: 'pem' })),
    )
    this.url = `https://${host}:6443`
    this.ca = authority.pem
    this.kubeconfig = this.kubeconfigWith('admin', this.#token)
    this.#etcdUrl = `http://${host}:2379`
    this.#client = new HttpClient({ tls: trusting(this.ca), environment: {}, keepAlive: true })
    this.#flags = [
      `--etcd-servers=${this.#etcdUrl}`,
      `--bind-address=${host}`,
      `--advertise-address=${host}`,
      // Kubernetes refuses loopback addresses in endpoints, also in its own.
      '--endpoint-reconciler-type=none',
      `--tls-cert-file=${cert}`,
      `--tls-private-key-file=${key}`,
      `--token-auth-file=${this.#folder.write('tokens.csv', `${this.#token},admin,1,system:masters\n`)}`,
      '--authorization-mode=RBAC',
      `--service-account-key-file=${signer}`,
      `--service-account-signing-key-file=${signer}`,
      `--service-account-issuer=${this.url}`,
      '--service-cluster-ip-range=10.96.0.0/16',
      ...flags,
    ]
  }

  /** Resolves when the API is ready, and the controllers run. */
  static async start(host: string, options: ApiServerOptions = {}): Promise<ApiServer> {
    const { controllers = ['endpointslice', 'serviceaccount'], flags = [] } = options
    const kube = new ApiServer(host, flags)
    try {
      await kube.#startEtcd(host)
      await kube.restart()
      if (controllers.length > 0) await kube.#startControllers(controllers)
      return kube
    } catch (error) {
      await kube.stop()
      throw error
    }
  }

  /** As an administrator. Throws unless the status is 2xx. A `PATCH` is a merge patch. */
  async ask<T>(method: string, path: string, json?: object): Promise<T> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const { status, headers, body } = await this.#client.send({
      url: this.url + path,
      method,
      token: this.#token,
      ...(json && { body: JSON.stringify(json), headers: { 'Content-Type': type } }),
    })
    const text = body.toString()
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`)
    return (String(headers['content-type']).includes('json') ? JSON.parse(text) : text) as T
  }

  /** Writes a kubeconfig with this token, and returns its path. */
  kubeconfigWith(name: string, token: string): string {
    const cluster = { server: this.url, 'certificate-authority-data': btoa(this.ca) }
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name } }],
      clusters: [{ name, cluster }],
      users: [{ name, user: { token } }],
    }
    return this.#folder.write(`${name}.kubeconfig`, JSON.stringify(config))
  }

  /** Lets etcd forget all earlier versions. With `--watch-cache=false`, no watch can then continue from one. */
  async compact(): Promise<void> {
    const ask = async (path: string, json: object): Promise<string> => {
      const { status, body } = await this.#client.send({ url: this.#etcdUrl + path, method: 'POST', json })
      if (status !== 200) throw new Error(`etcd: ${path}: ${status} ${body.toString()}`)
      return (JSON.parse(body.toString()) as { header: { revision: string } }).header.revision
    }
    const write = (): Promise<string> => ask('/v3/kv/put', { key: btoa('compaction') })
    await write()
    await ask('/v3/kv/compaction', { revision: await write() })
  }

  /** Only the API server; its data stays. */
  async kill(): Promise<void> {
    await this.#programs.get('kube-apiserver')?.stop()
  }

  async restart(): Promise<void> {
    await this.kill()
    await this.#run('kube-apiserver', this.#flags, async () => {
      await this.ask('GET', '/readyz')
      return this.ask('GET', '/api/v1/namespaces/default/services/kubernetes')
    })
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#programs.values()].map((program) => program.stop()))
    this.#client.close()
    this.#folder.remove()
  }

  #startEtcd(host: string): Promise<void> {
    const flags = [
      `--data-dir=${join(this.#folder.path, 'etcd')}`,
      '--unsafe-no-fsync',
      `--listen-client-urls=${this.#etcdUrl}`,
      `--advertise-client-urls=${this.#etcdUrl}`,
      `--listen-peer-urls=http://${host}:2380`,
    ]
    return this.#run('etcd', flags, () => this.#client.send({ url: `${this.#etcdUrl}/health` }))
  }

  #startControllers(controllers: readonly string[]): Promise<void> {
    const flags = [
      `--kubeconfig=${this.kubeconfig}`,
      `--controllers=${controllers.join(',')}`,
      '--leader-elect=false',
      '--secure-port=0',
      '--kube-api-qps=1000',
      `--flex-volume-plugin-dir=${join(this.#folder.path, 'flex')}`,
    ]
    return this.#run('kube-controller-manager', flags, () =>
      this.ask('GET', '/api/v1/namespaces/default/serviceaccounts/default'),
    )
  }

  #run(name: string, flags: readonly string[], isReady: () => Promise<unknown>): Promise<void> {
    const program = new Program(name, flags)
    this.#programs.set(name, program)
    return program.ready(isReady)
  }
}
