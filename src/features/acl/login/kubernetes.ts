/** Service accounts of Kubernetes. Its API server verifies their tokens. */
import { X509Certificate } from 'node:crypto'
import { each, object, text } from '../../../records/decode.ts'
import { authFailure, readConfig, type AuthMethod, type VerifiedIdentity } from './auth-method.ts'
import { fetchJson } from './fetch-json.ts'
import { kubernetesFields } from './selector.ts'

const readKubernetes = object(each(text, 'Host', 'CACert', 'ServiceAccountJWT'))

/** An annotation of a service account that replaces its name. */
const nameAnnotation = 'consul.hashicorp.com/service-name'

const isJwt = (token: string): boolean => /^[\w-]+\.[\w-]+\.[\w-]*$/.test(token)

interface Review {
  readonly status?: {
    readonly error?: string
    readonly authenticated?: boolean
    readonly user?: { readonly username?: string; readonly uid?: string }
  }
}

interface ServiceAccount {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> }
}

export class KubernetesAuth implements AuthMethod {
  readonly fields = kubernetesFields
  readonly fieldNames = ['serviceaccount.namespace', 'serviceaccount.name', 'serviceaccount.uid']
  readonly variableNames = this.fieldNames
  readonly #address: string
  readonly #ca: string
  /** Token of a service account that may review tokens. */
  readonly #token: string

  /** Throws `api.failed`. */
  constructor(config: Readonly<Record<string, unknown>>) {
    const settings = readConfig(config, readKubernetes)
    const missing = Object.entries(settings).find(([, value]) => value === '')
    if (missing) throw authFailure(`Config.${missing[0]} is required`)
    const { Host: host, CACert: ca } = settings
    // Files with tokens often end in a newline.
    const token = settings.ServiceAccountJWT.trim()
    if (!isCertificate(ca)) throw authFailure('Config.CACert is not a PEM-encoded certificate')
    if (!isJwt(token)) throw authFailure('Config.ServiceAccountJWT is not a valid JWT')
    this.#address = addressOf(host)
    this.#ca = ca
    this.#token = token
  }

  /** As in Consul, the API server may be unreachable when the method is created. */
  async check(): Promise<void> {}

  async login(bearerToken: string): Promise<VerifiedIdentity> {
    if (!isJwt(bearerToken)) throw authFailure('failed to parse and validate JWT')
    const { status = {} } = (await this.#ask('/apis/authentication.k8s.io/v1/tokenreviews', {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      spec: { token: bearerToken },
    })) as Review
    if (status.error) throw authFailure(`lookup failed: ${status.error}`)
    if (status.authenticated !== true) throw authFailure('lookup failed: service account jwt not valid')
    const { username = '', uid = '' } = status.user ?? {}
    const [, namespace, account] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(username) ?? []
    if (namespace === undefined || account === undefined) {
      throw authFailure('lookup failed: username returned is not a service account')
    }
    const name = (await this.#nameFor(namespace, account)) ?? account
    return {
      fields: { serviceaccount: { namespace, name, uid } },
      variables: new Map([
        ['serviceaccount.namespace', namespace],
        ['serviceaccount.name', name],
        ['serviceaccount.uid', uid],
      ]),
    }
  }

  async #nameFor(namespace: string, account: string): Promise<string | undefined> {
    const [folder, name] = [namespace, account].map(encodeURIComponent)
    const found = (await this.#ask(`/api/v1/namespaces/${folder}/serviceaccounts/${name}`)) as ServiceAccount
    return found.metadata?.annotations?.[nameAnnotation]
  }

  #ask(path: string, body?: object): Promise<unknown> {
    return fetchJson({ url: this.#address + path, ca: this.#ca, token: this.#token, ...(body && { body }) })
  }
}

/** `10.0.0.1:6443` or `https://…`, which may end in a path. */
function addressOf(host: string): string {
  const url = URL.parse(host.includes('://') ? host : `https://${host}`)
  if (url && /^https?:$/.test(url.protocol)) return url.href.replace(/\/$/, '')
  throw authFailure(`Config.Host is not an address such as https://10.0.0.1:6443: ${host}`)
}

function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0
  } catch {
    return false
  }
}
