/** The CA operations that run in Vault. Vault holds all keys: the root's in one PKI engine, and the intermediates' in another. */
import { randomBytes, X509Certificate } from 'node:crypto'
import type { Clock } from '../../../../base/clock.ts'
import { failure, isFailure } from '../../../../base/failure.ts'
import type { Listeners } from '../../../../base/listeners.ts'
import { newKeyPair } from '../../../../net/tls/keys.ts'
import { alternativeNamesOf, asSelfIssued } from '../../../../rpc/certificate.ts'
import { readSigningRequest } from '../../../../rpc/signing-request.ts'
import { serviceUri } from '../../names.ts'
import { issuerOf, trustDomainOf } from '../authority.ts'
import { pemOf } from '../certificates.ts'
import { invalid, settingsIn, type Config, type Settings } from '../configuration.ts'
import { proofOf, type ProvenKey } from '../proof.ts'
import { joinPem } from '../records.ts'
import type { Authority } from '../tables.ts'
import { handshakeProblem, type Path } from '../trial.ts'
import { needsEngine, vaultProblem, vaultSettingsIn } from '../vault-configuration.ts'
import { PkiEngine, secondsOf } from './engine.ts'
import type { VaultParts } from './parts.ts'
import { VaultSession } from './session.ts'

interface LeafRequest extends ProvenKey {
  readonly uri: string
  readonly dnsNames: readonly string[]
  readonly lifetimeMs: number
}

/** Consul's role, `leaf-cert`, takes the names from the request. We leave it unchanged, so that a return to Consul still works. */
const role = 'proconsul-leaf'
/** Other clocks may be behind or ahead by this much. */
const toleranceMs = 60_000
/** Vault's default backdating, which also applies to the intermediate. Vault rejects a leaf that starts before its issuer. */
const backdatedMs = 30_000
const trialMs = 60_000
const signingMax = 64
/** Each attempt leaves a certificate in the root engine's storage. */
const unusableBackoffMs = 60_000
/** Vault 1.19 omits any other name from a certificate, and Vault 2.0 rejects the whole request. */
const hostName = /^(?:\*\.)?(?:(?!-)[a-z\d-]+(?<!-)(?:\.|$))+$/i

const authorityName = (kind: string): string => `Proconsul Vault ${kind} ${randomBytes(6).toString('hex')}`

export class Vault {
  readonly session: VaultSession
  readonly wallNowMs: () => number
  readonly #roots: PkiEngine
  readonly #intermediates: PkiEngine
  readonly #settings: Settings
  readonly #clock: Clock
  readonly #failures: Listeners
  /** The intermediate that signed last. Any failure except rate limiting clears it, so that it is looked up and tested again. */
  #issuer: { readonly fingerprint: string; readonly id: Promise<string | undefined> } | undefined
  #isTried = false
  #signing = 0
  #unusable: { readonly error: unknown; readonly untilMs: number } | undefined

  constructor(config: Config, parts: VaultParts, failures: Listeners) {
    const own = vaultSettingsIn(config)
    const problem = vaultProblem(own)
    if (problem !== undefined) throw invalid(problem)
    this.session = new VaultSession(own, parts)
    this.#roots = new PkiEngine(this.session, own.RootPKIPath, own.RootPKINamespace)
    this.#intermediates = new PkiEngine(this.session, own.IntermediatePKIPath, own.IntermediatePKINamespace)
    this.#settings = settingsIn(config)
    this.wallNowMs = parts.wallNowMs
    this.#clock = parts.clock
    this.#failures = failures
  }

  /** The default issuer at `RootPKIPath`. It is created if there is none. */
  async root(trustDomain: string): Promise<X509Certificate> {
    if (this.#roots.mount === '') throw invalid(needsEngine('RootPKIPath'))
    const { RootCertTTL } = this.#settings
    const found = await this.#roots.mounted(RootCertTTL)
    if (found) return found
    const body = { ...namesOf('CA', trustDomain), ...this.#keyType, ttl: secondsOf(RootCertTTL) }
    return this.#roots.issue('root/generate/internal', body)
  }

  /**
   * Why Vault cannot find the root. Leaf certificates need only the intermediate, so the loss could otherwise go unnoticed for
   * months.
   */
  rootProblem(rootCert: string): Promise<string | undefined> {
    return this.#pathOf(new X509Certificate(rootCert)).then(
      () => undefined,
      ({ message }: Error) => message,
    )
  }

  /** Signs an intermediate for this or another datacenter. It can sign only leaf certificates. */
  async signIntermediate(root: X509Certificate, trustDomain: string, key: ProvenKey): Promise<string> {
    const certificate = await this.#signAs(root, 'sign-intermediate', {
      csr: key.proof,
      ...namesOf('intermediate CA', trustDomain),
      max_path_length: 0,
      ...this.#end(this.#settings.IntermediateCertTTL, root),
    })
    if (certificate.publicKey.equals(key.publicKey)) return certificate.toString()
    throw this.session.client.failure('signed an intermediate for another key')
  }

  /** Vault accepts only a self-issued certificate, and preserves its dates. */
  async crossSign(old: X509Certificate, root: X509Certificate): Promise<string> {
    const certificate = root.issuer === root.subject ? root.toString() : asSelfIssued(root)
    return (await this.#signAs(old, 'sign-self-issued', { certificate })).toString()
  }

  /**
   * Has Vault generate a key, and has `sign` certify it under `root`. The default issuer is not changed, so the
   * intermediate in the state keeps signing regardless of what happens to the new one.
   */
  async newIntermediate(
    { root, trustDomain }: { readonly root: string; readonly trustDomain: string },
    sign: (key: ProvenKey) => Promise<X509Certificate>,
  ): Promise<X509Certificate> {
    const [engine, clock] = [this.#intermediates, this.#clock]
    if (this.#unusable && clock.nowMs() < this.#unusable.untilMs) throw this.#unusable.error
    await engine.mounted(this.#settings.IntermediateCertTTL)
    const body = { ...namesOf('intermediate CA', trustDomain), ...this.#keyType }
    const { csr, key_id: keyId } = (await engine.ask('intermediate/generate/internal', { body })).data
    if (typeof csr !== 'string' || typeof keyId !== 'string')
      throw this.session.client.failure('names no key for the intermediate; it must be release 1.11 or newer')
    let certificate: X509Certificate | undefined
    try {
      certificate = await sign({ publicKey: readSigningRequest(csr).publicKey, proof: csr })
      await engine.ask('intermediate/set-signed', { body: { certificate: certificate.toString() } })
      const problem = await this.trialProblem(certificate, trustDomain, { chain: [], trusted: root })
      if (problem === undefined) return certificate
      this.#unusable = {
        error: invalid(`proxies cannot use this root: ${problem}`),
        untilMs: clock.nowMs() + unusableBackoffMs,
      }
      throw this.#unusable.error
    } catch (error) {
      await this.#discard(keyId, certificate).catch(() => {})
      throw error
    }
  }

  /** False if Vault lacks the intermediate, or if that is expired or revoked. Rejects if anything else keeps it from signing. */
  async canSign(authority: Authority): Promise<boolean> {
    const [intermediate, trustDomain] = [issuerOf(authority)?.certificate, trustDomainOf(authority)]
    if (!intermediate || intermediate.validToDate.getTime() <= this.wallNowMs()) return false
    try {
      const id = await this.#idOf(intermediate)
      if (id === undefined) return false
      if ((await this.#intermediates.ask(`issuer/${id}`)).data['revoked'] === true) return false
      // Vault counts and audits certificates, so a test certificate is only issued when there is reason for doubt.
      if (!this.#isTried) await this.#trialLeaf(intermediate, trustDomain)
      this.#isTried = true
      return true
    } catch (error) {
      if (!isFailure(error, 'api.busy')) this.#issuer = undefined
      throw error
    }
  }

  async signLeaf(intermediate: X509Certificate, request: LeafRequest): Promise<string> {
    if (this.#signing >= (this.#settings.CSRMaxConcurrent || signingMax)) throw failure('mesh.sign-rate')
    this.#signing++
    try {
      return await this.#leaf(intermediate, request)
    } catch (error) {
      // Agents back off on this error, and it is the only such error that Consul agents recognize.
      if (isFailure(error, 'api.busy')) throw failure('mesh.sign-rate')
      this.#issuer = undefined
      this.#failures.notify()
      throw error
    } finally {
      this.#signing--
    }
  }

  /** Like `chainProblem`. */
  async trialProblem(
    intermediate: X509Certificate,
    trustDomain: string,
    { chain, trusted }: Path,
  ): Promise<string | undefined> {
    const { leaf, key } = await this.#trialLeaf(intermediate, trustDomain)
    const cert = joinPem([leaf, intermediate.toString(), ...chain])
    return handshakeProblem({ cert, key, ca: trusted }, trustDomain)
  }

  get #keyType(): object {
    return { key_type: this.#settings.PrivateKeyType, key_bits: this.#settings.PrivateKeyBits }
  }

  /** Vault rejects a certificate that would outlive its issuer. */
  #end(lifetimeMs: number, issuer: X509Certificate): object {
    const [endMs, lastMs] = [this.wallNowMs() + lifetimeMs, issuer.validToDate.getTime()]
    if (endMs + toleranceMs < lastMs) return { ttl: secondsOf(lifetimeMs) }
    return { not_after: `${new Date(Math.min(endMs, lastMs)).toISOString().slice(0, 19)}Z` }
  }

  async #signAs(root: X509Certificate, action: string, body: object): Promise<X509Certificate> {
    return this.#roots.issue(`${await this.#pathOf(root)}/${action}`, body)
  }

  /** Policies that were written for Consul allow only the paths of the default issuer. */
  async #pathOf(root: X509Certificate): Promise<string> {
    if (await this.#roots.isDefault(root)) return 'root'
    const id = await this.#roots.idOf(root)
    if (id !== undefined) return `issuer/${id}`
    throw this.session.client.failure(
      `no longer has the active root at ${this.#roots.mount}; restore it there`,
    )
  }

  async #idOf(intermediate: X509Certificate): Promise<string | undefined> {
    const fingerprint = intermediate.fingerprint256
    if (this.#issuer?.fingerprint !== fingerprint) {
      this.#issuer = { fingerprint, id: this.#prepare(intermediate) }
      this.#isTried = false
    }
    let id: string | undefined
    try {
      return (id = await this.#issuer.id)
    } finally {
      if (id === undefined) this.#issuer = undefined
    }
  }

  async #prepare(intermediate: X509Certificate): Promise<string | undefined> {
    const id = await this.#intermediates.idOf(intermediate)
    if (id === undefined) return undefined
    const body = {
      allow_any_name: true,
      enforce_hostnames: false,
      allowed_uri_sans: 'spiffe://*',
      use_csr_sans: false,
      use_csr_common_name: false,
      require_cn: false,
      key_type: 'any',
      no_store: true,
      not_before_duration: secondsOf(Math.min(backdatedMs, this.#settings.LeafCertTTL / 10)),
    }
    await this.#intermediates.ask(`roles/${role}`, { body })
    return id
  }

  async #leaf(intermediate: X509Certificate, request: LeafRequest): Promise<string> {
    const { client } = this.session
    const id = await this.#idOf(intermediate)
    if (id === undefined)
      throw client.failure('lacks the intermediate; the leader creates another, so try again')
    const leaf = await this.#intermediates.issue(`issuer/${id}/sign/${role}`, {
      csr: request.proof,
      uri_sans: [request.uri],
      alt_names: request.dnsNames.filter((name) => hostName.test(name)).join(','),
      ...this.#end(request.lifetimeMs, intermediate),
    })
    if (isAsRequested(leaf, request) && leaf.verify(intermediate.publicKey)) return leaf.toString()
    throw client.failure(
      `signed a leaf certificate with a different key or different names; leave the role ${role} unchanged`,
    )
  }

  async #trialLeaf(
    intermediate: X509Certificate,
    trustDomain: string,
  ): Promise<{ leaf: string; key: string }> {
    const { publicKey, privateKey } = newKeyPair()
    const uri = serviceUri({ trustDomain, datacenter: 'trial', service: 'trial' })
    const request = { publicKey, proof: proofOf(privateKey), uri, dnsNames: [], lifetimeMs: trialMs }
    return { leaf: await this.#leaf(intermediate, request), key: pemOf(privateKey) }
  }

  /** Vault deletes a key only after its issuers have been deleted. */
  async #discard(keyId: string, certificate: X509Certificate | undefined): Promise<void> {
    const engine = this.#intermediates
    this.#issuer = undefined
    const id = certificate && (await engine.idOf(certificate))
    if (id !== undefined) await engine.ask(`issuer/${id}`, { method: 'DELETE' })
    await engine.ask(`key/${encodeURIComponent(keyId)}`, { method: 'DELETE' })
  }
}

function namesOf(kind: string, trustDomain: string): object {
  return { common_name: authorityName(kind), exclude_cn_from_sans: true, uri_sans: `spiffe://${trustDomain}` }
}

/** Someone may have changed the role, so that it takes names from the request. */
function isAsRequested(leaf: X509Certificate, { publicKey, uri, dnsNames }: LeafRequest): boolean {
  const others = alternativeNamesOf(leaf).filter(({ dNSName = '' }) => !dnsNames.includes(dNSName))
  const hasOwnNames = !leaf.subject && others.length === 1 && others[0]?.uniformResourceIdentifier === uri
  return hasOwnNames && !leaf.ca && leaf.publicKey.equals(publicKey)
}
