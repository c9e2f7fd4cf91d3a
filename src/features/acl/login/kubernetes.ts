/** The auth method for Kubernetes service accounts. The Kubernetes API server verifies their tokens. */
import { X509Certificate } from 'node:crypto'
import { withoutLogin } from '../../../net/without-login.ts'
import { realEnvironment } from '../../../cloud/ask.ts'
import { readPodAccount, type Account, type Pod } from '../../../cloud/pod-account.ts'
import { each, list, object, text } from '../../../records/decode.ts'
import { authFailure, readConfig, type AuthMethod, type VerifiedIdentity } from './auth-method.ts'
import { fetchJson } from './fetch-json.ts'
import { kubernetesFields } from './selector.ts'

const readKubernetes = object({
  ...each(text, 'Host', 'CACert', 'ServiceAccountJWT'),
  BoundAudiences: list(text),
})

/** A service account annotation that overrides the account's name. */
const nameAnnotation = 'consul.hashicorp.com/service-name'

const isJwt = (token: string): boolean => /^[\w-]+\.[\w-]+\.[\w-]*$/.test(token)

const missingRights =
  'the reviewing account needs permission to create tokenreviews and to get serviceaccounts'
const endedToken = 'Config.ServiceAccountJWT has expired or was revoked; update the auth method'

interface Review {
  readonly status?: {
    readonly error?: string
    readonly authenticated?: boolean
    readonly audiences?: readonly string[]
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
  /** The account that reviews tokens. If undefined, the account of the server's own pod is used. */
  readonly #stored: Account | undefined
  readonly #audiences: readonly string[]
  readonly #pod: Pod

  /** Throws `api.failed`. */
  constructor(config: Readonly<Record<string, unknown>>, pod: Pod = realEnvironment()) {
    const { BoundAudiences, ...reviewer } = readConfig(config, readKubernetes)
    // These settings must be given together, so that the pod's token is never sent to any host but its own API server.
    this.#stored = Object.values(reviewer).some(Boolean) ? accountOf(reviewer) : undefined
    this.#audiences = BoundAudiences
    this.#pod = pod
  }

  /** As in Consul, the API server may be unreachable when the method is created. */
  async check(): Promise<void> {
    await this.#reviewer()
  }

  async login(bearerToken: string): Promise<VerifiedIdentity> {
    if (!isJwt(bearerToken)) throw authFailure('failed to parse and validate JWT')
    const audiences = this.#audiences
    const { status = {} } = (await this.#ask('/apis/authentication.k8s.io/v1/tokenreviews', {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      spec: { token: bearerToken, ...(audiences.length > 0 && { audiences }) },
    })) as Review
    if (status.error) throw authFailure(`lookup failed: ${status.error}`)
    if (status.authenticated !== true) throw authFailure('lookup failed: service account jwt not valid')
    // An authenticator that does not support audiences ignores the requested ones.
    if (audiences.length > 0 && !audiences.some((each) => status.audiences?.includes(each))) {
      throw authFailure('lookup failed: the token matches none of the BoundAudiences')
    }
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

  async #ask(path: string, body?: object): Promise<unknown> {
    const { server, ca, token } = await this.#reviewer()
    const remedies = { 403: missingRights, ...(this.#stored && { 401: endedToken }) }
    return fetchJson({ url: server + path, ca, token, remedies, ...(body && { body }) })
  }

  async #reviewer(): Promise<Account> {
    if (this.#stored) return this.#stored
    const account = await readPodAccount(this.#pod).catch(({ code }: NodeJS.ErrnoException) => {
      throw authFailure(
        `this server cannot read its pod's service account (${code}): set automountServiceAccountToken, or logins in the Helm chart`,
      )
    })
    if (account) return account
    throw authFailure('Config.Host is required, because this server does not run in a pod')
  }
}

function accountOf(settings: Readonly<Record<'Host' | 'CACert' | 'ServiceAccountJWT', string>>): Account {
  const missing = Object.entries(settings).find(([, value]) => value === '')
  if (missing) throw authFailure(`Config.${missing[0]} is required`)
  const { Host: host, CACert: ca } = settings
  // Token files often end in a newline.
  const token = settings.ServiceAccountJWT.trim()
  if (!isCertificate(ca)) throw authFailure('Config.CACert is not a PEM-encoded certificate')
  if (!isJwt(token)) throw authFailure('Config.ServiceAccountJWT is not a valid JWT')
  return { server: addressOf(host), ca, token }
}

/** `10.0.0.1:6443` or `https://…`, which may end in a path. */
function addressOf(host: string): string {
  const url = URL.parse(host.includes('://') ? host : `https://${host}`)
  if (url && /^https?:$/.test(url.protocol)) return url.href.replace(/\/$/, '')
  throw authFailure(`Config.Host is not an address such as https://10.0.0.1:6443: ${withoutLogin(host)}`)
}

function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0
  } catch {
    return false
  }
}
