/** The service mesh, its config entries, and peerings. */
import type { CertificateRoots } from '../records/cluster.ts'
import type {
  CaConfiguration,
  ChainOverrides,
  ConfigEntry,
  DiscoveryChain,
  EntryChange,
  Intention,
  IntentionRule,
  StoredEntry,
} from '../records/mesh.ts'
import type {
  EstablishPeeringRequest,
  ExportedService,
  ImportedService,
  Peering,
  PeeringLists,
  PeeringTokenRequest,
} from '../records/peering.ts'
import { path } from '../transport/query.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import { parseJson, type Read } from './read.ts'

/** Each is a service or `*`. Prepend `default/default/` to a name that contains a slash. */
type Pair = { readonly source: string; readonly destination: string }

/** The `ModifyIndex` that the entry must have; 0 means that it must not exist. */
type Cas = { readonly cas: number }

/** `compileIn` is the datacenter in which callers look first. */
type ChainOptions = { readonly compileIn?: string | undefined }

type ChainReply = { readonly Chain: DiscoveryChain }

export class Connect extends Endpoints {
  certificateRoots(options?: ReadOptions): Read<CertificateRoots> {
    return this.read(path`/v1/connect/ca/roots`, options)
  }

  caConfiguration(options?: ReadOptions): Read<CaConfiguration> {
    return this.read(path`/v1/connect/ca/configuration`, options)
  }

  setCaConfiguration(configuration: CaConfiguration, options?: RequestOptions): Promise<void> {
    return this.write('PUT', path`/v1/connect/ca/configuration`, { options, body: configuration })
  }

  discoveryChain(
    service: string,
    { compileIn, ...options }: ReadOptions & ChainOptions = {},
  ): Read<DiscoveryChain> {
    return this.read(
      path`/v1/discovery-chain/${service}`,
      { ...options, query: { 'compile-dc': compileIn, ...options.query } },
      { decode: (body) => parseJson<ChainReply>(body).Chain },
    )
  }

  /** Changes nothing. */
  async discoveryChainWith(
    service: string,
    overrides: ChainOverrides,
    { compileIn, ...options }: RequestOptions & ChainOptions = {},
  ): Promise<DiscoveryChain> {
    const request = { options, query: { 'compile-dc': compileIn }, body: overrides, isRepeatable: true }
    return (await this.write<ChainReply>('POST', path`/v1/discovery-chain/${service}`, request)).Chain
  }

  /** Whether `MeshGateway.Mode` takes effect in the datacenter. After an upgrade from 0.4.0, it may not. Not in Consul. */
  meshGatewayModes(options?: ReadOptions): Read<{ readonly Enabled: boolean }> {
    return this.read(path`/v1/connect/mesh-gateway-modes`, options)
  }

  /** Calls with the mode `local` or `remote` then fail without a healthy gateway. Not in Consul. */
  async enableMeshGatewayModes(options?: RequestOptions): Promise<void> {
    await this.write('PUT', path`/v1/connect/mesh-gateway-modes`, { options })
  }

  /** Lets the entries and intentions of the primary datacenter replace those of one that was its own primary. Not in Consul. */
  async acceptPrimaryEntries(options?: RequestOptions): Promise<void> {
    await this.write('PUT', path`/v1/config-accept-primary`, { options })
  }

  /** By precedence, the highest first. */
  intentions(options?: ReadOptions): Read<readonly Intention[]> {
    return this.read(path`/v1/connect/intentions`, options)
  }

  /** The legacy API, which gives the intention an ID. Prefer `setIntention`. */
  createIntention(intention: Partial<Intention>, options?: RequestOptions): Promise<{ readonly ID: string }> {
    return this.write('POST', path`/v1/connect/intentions`, { options, body: intention })
  }

  intentionById(id: string, options?: ReadOptions): Read<Intention | undefined> {
    return this.read(path`/v1/connect/intentions/${id}`, options, { absent: { data: undefined } })
  }

  async updateIntention(id: string, intention: Partial<Intention>, options?: RequestOptions): Promise<void> {
    await this.write('PUT', path`/v1/connect/intentions/${id}`, { options, body: intention })
  }

  deleteIntentionById(id: string, options?: RequestOptions): Promise<void> {
    return this.write('DELETE', path`/v1/connect/intentions/${id}`, { options })
  }

  /** Undefined if there is no intention with exactly this source and destination. */
  intention({ source, destination }: Pair, options: ReadOptions = {}): Read<Intention | undefined> {
    const query = { source, destination, ...options.query }
    return this.read(
      path`/v1/connect/intentions/exact`,
      { ...options, query },
      { absent: { data: undefined } },
    )
  }

  /** Creates the intention, or replaces the one with the same source and destination. */
  setIntention(
    { source, destination }: Pair,
    intention: IntentionRule,
    options?: RequestOptions,
  ): Promise<boolean> {
    return this.write('PUT', path`/v1/connect/intentions/exact`, {
      options,
      query: { source, destination },
      body: intention,
    })
  }

  deleteIntention({ source, destination }: Pair, options?: RequestOptions): Promise<void> {
    return this.write('DELETE', path`/v1/connect/intentions/exact`, {
      options,
      query: { source, destination },
    })
  }

  /** Returns the intentions that apply to a service, keyed by its name. */
  matchIntentions(
    by: 'source' | 'destination',
    name: string,
    options: ReadOptions = {},
  ): Read<Readonly<Record<string, readonly Intention[]>>> {
    return this.read(
      path`/v1/connect/intentions/match`,
      { ...options, query: { by, name, ...options.query } },
      // Agents return null for a name without intentions.
      {
        decode: (body) =>
          Object.fromEntries(
            Object.entries(parseJson<Matches>(body)).map(([key, found]) => [key, found ?? []]),
          ),
      },
    )
  }

  /** An intention with `Permissions` counts as deny. */
  checkIntention(
    { source, destination }: Pair,
    options: ReadOptions = {},
  ): Read<{ readonly Allowed: boolean }> {
    return this.read(path`/v1/connect/intentions/check`, {
      ...options,
      query: { source, destination, ...options.query },
    })
  }
}

type Matches = Readonly<Record<string, readonly Intention[] | null>>

export class ConfigEntries extends Endpoints {
  list<Kind extends string>(kind: Kind, options?: ReadOptions): Read<readonly StoredEntry<Kind>[]> {
    return this.read(path`/v1/config/${kind}`, options)
  }

  /** Undefined if there is no such entry. */
  get<Kind extends string>(
    kind: Kind,
    name: string,
    options?: ReadOptions,
  ): Read<StoredEntry<Kind> | undefined> {
    return this.read(path`/v1/config/${kind}/${name}`, options, { absent: { data: undefined } })
  }

  /** False if `cas` does not match. */
  set<Kind extends string>(
    entry: ConfigEntry<Kind>,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<boolean> {
    return this.write('PUT', path`/v1/config`, { options, query: { cas }, body: entry })
  }

  /** False if `cas` does not match. */
  delete(kind: string, name: string, options: RequestOptions & Cas): Promise<boolean>
  delete(kind: string, name: string, options?: RequestOptions): Promise<void>
  delete(
    kind: string,
    name: string,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<unknown> {
    return this.write('DELETE', path`/v1/config/${kind}/${name}`, { options, query: { cas } })
  }

  /** Applies all changes atomically, regardless of order. Returns false and changes nothing if a `CAS` does not match. Not in Consul. */
  apply(changes: readonly EntryChange[], options?: RequestOptions): Promise<boolean> {
    return this.write('PUT', path`/v1/config-batch`, { options, body: changes })
  }
}

/** Links that share chosen services with another cluster or namespace. */
export class Peerings extends Endpoints {
  list(options?: ReadOptions): Read<readonly Peering[]> {
    return this.read(path`/v1/peerings`, options)
  }

  /** Undefined if there is no such peering. */
  get(name: string, options?: ReadOptions): Read<Peering | undefined> {
    return this.read(path`/v1/peering/${name}`, options, { absent: { data: undefined } })
  }

  /** Replaces the given lists. False if the peering has changed since `cas`, its `ModifyIndex`. Not in Consul. */
  update(
    name: string,
    lists: PeeringLists,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<boolean> {
    return this.write('PUT', path`/v1/peering/${name}`, { options, query: { cas }, body: lists })
  }

  delete(name: string, options?: RequestOptions): Promise<void> {
    return this.write('DELETE', path`/v1/peering/${name}`, { options })
  }

  /** Cancels earlier tokens for that peer. */
  generateToken(
    peering: PeeringTokenRequest,
    options?: RequestOptions,
  ): Promise<{ readonly PeeringToken: string }> {
    return this.write('POST', path`/v1/peering/token`, { options, body: peering })
  }

  establish(peering: EstablishPeeringRequest, options?: RequestOptions): Promise<void> {
    return this.write('POST', path`/v1/peering/establish`, { options, body: peering })
  }

  /** What the entry `exported-services` and the peerings' `Exports` select. */
  exportedServices(options?: ReadOptions): Read<readonly ExportedService[]> {
    return this.read(path`/v1/exported-services`, options)
  }

  /** The services with imported instances, once for each peer. */
  importedServices(options?: ReadOptions): Read<readonly ImportedService[]> {
    return this.read(path`/v1/imported-services`, options)
  }
}
