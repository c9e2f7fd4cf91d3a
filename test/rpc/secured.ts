/** Credentials like those of agents, with keys and certificates that tests can change. */
import { createSecretKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { silentLogger, type Logger } from '../../src/base/logger.ts'
import type { TlsSettings, TlsSource } from '../../src/ports/tls.ts'
import {
  createCertificate,
  type CertificateName,
  type CertificateRequest,
} from '../../src/rpc/certificate.ts'
import { Credentials, type CredentialParts, type KnownAgents } from '../../src/rpc/credentials.ts'
import { RingIdentity, type KeyRing } from '../../src/rpc/ring-identity.ts'

class Changing {
  readonly #listeners = new Set<() => void>()

  onChange(run: () => void): () => void {
    this.#listeners.add(run)
    return () => this.#listeners.delete(run)
  }

  notify(): void {
    for (const run of this.#listeners) run()
  }
}

export class TestRing extends Changing implements KeyRing {
  keys: readonly KeyObject[]

  /** Each number represents a key. */
  constructor(...numbers: number[]) {
    super()
    this.keys = numbers.map(keyOf)
  }

  set(...numbers: number[]): void {
    this.keys = numbers.map(keyOf)
    this.notify()
  }
}

const known = new Map<number, KeyObject>()
function keyOf(number: number): KeyObject {
  const key = known.get(number) ?? createSecretKey(Buffer.alloc(32, number))
  known.set(number, key)
  return key
}

export class TestCertificates extends Changing implements TlsSource {
  current: TlsSettings | undefined

  constructor(settings?: TlsSettings) {
    super()
    this.current = settings
  }

  set(settings: TlsSettings | undefined): void {
    this.current = settings
    this.notify()
  }
}

interface Agent {
  readonly id?: string
  readonly datacenter?: string
  readonly lan?: TestRing
  readonly wan?: TestRing
  readonly tls?: TestCertificates
  readonly encrypts?: CredentialParts['encrypts']
  readonly known?: Partial<KnownAgents>
  readonly log?: Logger
  readonly isIssued?: boolean
}

export function credentialsOf(agent: Agent): Credentials {
  const {
    id = 'a',
    datacenter = 'dc1',
    lan,
    wan,
    tls = new TestCertificates(),
    encrypts = { incoming: true, outgoing: true },
    log = silentLogger,
    isIssued = false,
  } = agent
  const identities = {
    lan: lan && new RingIdentity(lan, 'lan', id),
    wan: wan && new RingIdentity(wan, 'wan', id),
  }
  const credentials = new Credentials({
    datacenter,
    domain: 'consul',
    tls,
    identities,
    encrypts,
    isIssued,
    log,
  })
  credentials.follow({ serverAt: () => undefined, ...agent.known })
  return credentials
}

/** Issues certificates for agents. */
export class TestAuthority {
  readonly #keys = generateKeyPairSync('ed25519')
  readonly #name: CertificateName
  readonly certificate: string

  /** With `parent`, it is an intermediate authority. */
  constructor(name: string, parent?: TestAuthority, more: Partial<CertificateRequest> = {}) {
    this.#name = { CN: name }
    this.certificate = (parent ?? this).#sign(this.#name, this.#keys.publicKey, {
      isAuthority: true,
      ...more,
    })
  }

  /** Verifies everything unless `rules` disable it. */
  settingsFor(
    dnsName: string,
    rules: Partial<TlsSettings> = {},
    more: Partial<CertificateRequest> = {},
  ): TlsSettings {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519')
    return {
      certificate: this.#sign({ CN: dnsName }, publicKey, { dnsNames: [dnsName], ...more }),
      key: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
      authorities: [this.certificate],
      minVersion: 'TLSv1.2',
      ciphers: undefined,
      verifyIncoming: true,
      verifyOutgoing: true,
      verifyServerHostname: true,
      ...rules,
    }
  }

  #sign(subject: CertificateName, publicKey: KeyObject, more: Partial<CertificateRequest>): string {
    const issuer = { name: this.#name, key: this.#keys.privateKey }
    const day = 86_400_000
    const period = { notBefore: new Date(Date.now() - day), notAfter: new Date(Date.now() + day) }
    return createCertificate({ subject, publicKey, issuer, ...period, ...more })
  }
}
