/** A server's certificate and gossip keys. They follow from its key file, and from the salts in the state. */
import { isDeepStrictEqual } from 'node:util'
import { Listeners } from '../../../base/listeners.ts'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { Keyring, type PoolMember } from '../../../gossip/index.ts'
import type { TlsSettings, TlsSource } from '../../../ports/tls.ts'
import { serverName } from '../../../rpc/agent-name.ts'
import { ClusterKey } from '../cluster-key.ts'
import type { Place } from '../invitation.ts'
import { tlsWith } from '../secured.ts'
import type { Security } from '../tables.ts'
import { Authority } from './authority.ts'
import { checkKeys, type KeyRecord } from './key-record.ts'

export type KeyState = Pick<Security, 'gossipKeys' | 'generation' | 'succession'>

export const proofTag = 'proof'

const remedies = {
  lan: 'a server must join another server of its datacenter, with the same cluster key',
  wan: 'only datacenters with the same cluster key can federate; connect others by peering',
}

export class ServerKeys implements TlsSource {
  /** Notified of any change. `onChange` only concerns TLS. */
  readonly changes = new Listeners()
  readonly keyrings = { lan: Keyring.managed(remedies.lan), wan: Keyring.managed(remedies.wan) }
  readonly #place: Place
  readonly #pair = newKeyPair('ed25519')
  readonly #tlsChanges = new Listeners()
  #authorities: readonly Authority[] = []
  #record: KeyRecord
  #state: KeyState | undefined
  #leaf: { readonly issuer: Authority; readonly certificate: string } | undefined
  #tls: TlsSettings | undefined

  constructor(place: Place, record: KeyRecord, texts: readonly string[]) {
    this.#place = place
    this.#record = record
    this.read(texts)()
  }

  get current(): TlsSettings {
    return this.#tls as TlsSettings
  }

  onChange(run: () => void): () => void {
    return this.#tlsChanges.add(run)
  }

  /** One for each line of the key file. */
  get authorities(): readonly Authority[] {
    return this.#authorities
  }

  get fingerprints(): readonly string[] {
    return this.#authorities.map(({ clusterKey }) => clusterKey.fingerprint)
  }

  get first(): ClusterKey {
    return (this.#authorities[0] as Authority).clusterKey
  }

  /** What all other servers know. They may not have a new key yet. */
  get inUse(): Authority {
    return this.authority(this.#record.needed[0]) ?? (this.#authorities.at(-1) as Authority)
  }

  get record(): KeyRecord {
    return this.#record
  }

  get state(): KeyState | undefined {
    return this.#state
  }

  authority(fingerprint: string | undefined): Authority | undefined {
    return this.#authorities.find(({ clusterKey }) => clusterKey.fingerprint === fingerprint)
  }

  /** Every host has the gossip key. A false server would enter the catalog and the Raft group, and hold up a new cluster key. */
  readonly isServer = ({ name, tags }: Pick<PoolMember, 'name' | 'tags'>): boolean =>
    this.#authorities.some(
      ({ clusterKey }) => clusterKey.serverProof(name, tags['id'] ?? '') === tags[proofTag],
    )

  /** The keys that hosts get. Empty before the founding, and after a restore under another cluster key. */
  get gossipKeys(): readonly string[] {
    return (this.#state?.gossipKeys ?? []).flatMap(
      ({ clusterKey, salt }) =>
        this.authority(clusterKey)?.clusterKey.lanKey(this.#place.datacenter, salt) ?? [],
    )
  }

  /** Throws `agent.cannot-start`, and changes nothing until the returned function is called. */
  read(texts: readonly string[]): () => void {
    const keys = texts.map((text) => new ClusterKey(text))
    checkKeys(
      this.#record,
      keys.map(({ fingerprint }) => fingerprint),
    )
    return () => {
      this.#authorities = keys.map((key) => this.authority(key.fingerprint) ?? new Authority(key))
      this.#derive()
    }
  }

  follow(state: KeyState | undefined): void {
    if (
      state?.generation === this.#state?.generation &&
      isDeepStrictEqual(state?.gossipKeys, this.#state?.gossipKeys)
    )
      return
    this.#state = state
    this.#derive()
  }

  #derive(): void {
    const { gossipKeys = [], succession = [] } = this.#state ?? {}
    const needed = [...new Set(gossipKeys.map(({ clusterKey }) => clusterKey))].filter((key) =>
      this.authority(key),
    )
    if (this.#state) this.#record = { needed, replaced: succession.map(({ from }) => from) }
    // A server without data could not refuse a replaced key in the first line. Its successor must never certify it.
    const rank = ({ clusterKey }: Authority): number =>
      Number(this.#record.replaced.includes(clusterKey.fingerprint))
    this.#authorities = this.#authorities.toSorted((a, b) => rank(a) - rank(b))
    const keys = [...new Set([this.inUse, ...this.#authorities])].map(({ clusterKey }) => clusterKey)
    this.keyrings.lan.replace([...this.gossipKeys, ...keys.map((key) => key.lanKey(this.#place.datacenter))])
    this.keyrings.wan.replace(keys.map(({ wanKey }) => wanKey))
    const tls = this.#settings()
    if (!isDeepStrictEqual(tls, this.#tls)) {
      this.#tls = tls
      this.#tlsChanges.notify()
    }
    this.changes.notify()
  }

  /** The chain leads to every earlier key, so that servers and hosts that trust only one of those accept this server. */
  #settings(): TlsSettings {
    const issuer = this.#authorities[0] as Authority
    const { datacenter, domain } = this.#place
    if (this.#leaf?.issuer !== issuer)
      this.#leaf = { issuer, certificate: issuer.issue(serverName(datacenter, domain), this.#pair.publicKey) }
    // Not `inUse`: a new server cannot know which of its keys is the old one, which must never be certified by the new.
    const inUse = this.authority(this.#record.needed[0])
    const stored = this.#state?.succession.map(({ certificate }) => certificate) ?? []
    const chain = new Set([
      this.#leaf.certificate,
      inUse && inUse !== issuer ? inUse.certify(issuer) : '',
      ...stored,
    ])
    return tlsWith({
      certificate: [...chain].join(''),
      key: this.#pair.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
      authorities: this.#authorities.map(({ certificate }) => certificate),
    })
  }
}
