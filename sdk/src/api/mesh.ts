/** The service mesh, its config entries, and peerings. */
import type { BodyOf } from '../transport/request.ts'
import type { IntentionInput } from '../gen/api.ts'
import type {
  CertificateRoots,
  EstablishPeeringRequest,
  ExportedService,
  ImportedService,
  Peering,
  PeeringLists,
  PeeringTokenRequest,
} from '../records/cluster.ts'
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
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import { type Read } from './read.ts'

/** Each is a service or `*`. Prepend `default/default/` to a name that contains a slash. */
type Pair = { readonly source: string; readonly destination: string }

/** The `ModifyIndex` that the entry must have; 0 means that it must not exist. */
type Cas = { readonly cas: number }

/** `compileIn` is the datacenter in which callers look first. */
type ChainOptions = { readonly compileIn?: string | undefined }

export class Connect extends Endpoints {
  certificateRoots(options?: ReadOptions): Read<CertificateRoots> {
    return this.read('GET /v1/connect/ca/roots', { options })
  }

  caConfiguration(options?: ReadOptions): Read<CaConfiguration> {
    return this.read('GET /v1/connect/ca/configuration', { options })
  }

  setCaConfiguration(configuration: CaConfiguration, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/connect/ca/configuration', { body: configuration, options })
  }

  discoveryChain(
    service: string,
    { compileIn, ...options }: ReadOptions & ChainOptions = {},
  ): Read<DiscoveryChain> {
    return this.read('GET /v1/discovery-chain/{service}', {
      path: { service },
      query: { 'compile-dc': compileIn },
      decode: ({ Chain }) => Chain,
      options,
    }) as Read<DiscoveryChain>
  }

  /** Changes nothing. */
  async discoveryChainWith(
    service: string,
    overrides: ChainOverrides,
    { compileIn, ...options }: RequestOptions & ChainOptions = {},
  ): Promise<DiscoveryChain> {
    const request = { query: { 'compile-dc': compileIn }, body: overrides, isRepeatable: true, options }
    const { Chain } = await this.write('POST /v1/discovery-chain/{service}', {
      path: { service },
      ...request,
    })
    return Chain as DiscoveryChain
  }

  /** Whether `MeshGateway.Mode` takes effect in the datacenter. After an upgrade from 0.4.0, it may not. Not in Consul. */
  meshGatewayModes(options?: ReadOptions): Read<{ readonly Enabled: boolean }> {
    return this.read('GET /v1/connect/mesh-gateway-modes', { options })
  }

  /** Calls with the mode `local` or `remote` then fail without a healthy gateway. Not in Consul. */
  async enableMeshGatewayModes(options?: RequestOptions): Promise<void> {
    await this.write('PUT /v1/connect/mesh-gateway-modes', { options })
  }

  /** Lets the entries and intentions of the primary datacenter replace those of one that was its own primary. Not in Consul. */
  async acceptPrimaryEntries(options?: RequestOptions): Promise<void> {
    await this.write('PUT /v1/config-accept-primary', { options })
  }

  /** By precedence, the highest first. */
  intentions(options?: ReadOptions): Read<readonly Intention[]> {
    return this.read('GET /v1/connect/intentions', { options }) as Read<readonly Intention[]>
  }

  /** The legacy API, which gives the intention an ID. Prefer `setIntention`. */
  createIntention(intention: Partial<Intention>, options?: RequestOptions): Promise<{ readonly ID: string }> {
    return this.write('POST /v1/connect/intentions', { body: intention as IntentionInput, options })
  }

  intentionById(id: string, options?: ReadOptions): Read<Intention | undefined> {
    return this.read('GET /v1/connect/intentions/{id}', {
      path: { id },
      absent: { data: undefined },
      options,
    }) as Read<Intention | undefined>
  }

  async updateIntention(id: string, intention: Partial<Intention>, options?: RequestOptions): Promise<void> {
    await this.write('PUT /v1/connect/intentions/{id}', {
      path: { id },
      body: intention as IntentionInput,
      options,
    })
  }

  async deleteIntentionById(id: string, options?: RequestOptions): Promise<void> {
    await this.write('DELETE /v1/connect/intentions/{id}', { path: { id }, options })
  }

  /** Undefined if there is no intention with exactly this source and destination. */
  intention({ source, destination }: Pair, options: ReadOptions = {}): Read<Intention | undefined> {
    const query = { source, destination }
    return this.read('GET /v1/connect/intentions/exact', {
      query,
      absent: { data: undefined },
      options,
    }) as Read<Intention | undefined>
  }

  /** Creates the intention, or replaces the one with the same source and destination. */
  setIntention(
    { source, destination }: Pair,
    intention: IntentionRule,
    options?: RequestOptions,
  ): Promise<boolean> {
    return this.write('PUT /v1/connect/intentions/exact', {
      query: { source, destination },
      body: intention,
      options,
    })
  }

  async deleteIntention({ source, destination }: Pair, options?: RequestOptions): Promise<void> {
    await this.write('DELETE /v1/connect/intentions/exact', { query: { source, destination }, options })
  }

  /** Returns the intentions that apply to a service, keyed by its name. */
  matchIntentions(
    by: 'source' | 'destination',
    name: string,
    options: ReadOptions = {},
  ): Read<Readonly<Record<string, readonly Intention[]>>> {
    return this.read('GET /v1/connect/intentions/match', {
      query: { by, name },
      // Agents return null for a name without intentions.

      decode: (matches) =>
        Object.fromEntries(Object.entries(matches).map(([key, found]) => [key, found ?? []])),
      options,
    }) as Read<Readonly<Record<string, readonly Intention[]>>>
  }

  /** An intention with `Permissions` counts as deny. */
  checkIntention(
    { source, destination }: Pair,
    options: ReadOptions = {},
  ): Read<{ readonly Allowed: boolean }> {
    return this.read('GET /v1/connect/intentions/check', { query: { source, destination }, options })
  }
}

export class ConfigEntries extends Endpoints {
  list<Kind extends string>(kind: Kind, options?: ReadOptions): Read<readonly StoredEntry<Kind>[]> {
    return this.read('GET /v1/config/{kind}', {
      path: { kind },
      decode: (entries: unknown) => entries as readonly StoredEntry<Kind>[],
      options,
    })
  }

  /** Undefined if there is no such entry. */
  get<Kind extends string>(
    kind: Kind,
    name: string,
    options?: ReadOptions,
  ): Read<StoredEntry<Kind> | undefined> {
    return this.read('GET /v1/config/{kind}/{name}', {
      path: { kind, name },
      absent: { data: undefined },
      options,
    }) as Read<StoredEntry<Kind> | undefined>
  }

  /** False if `cas` does not match. */
  set<Kind extends string>(
    entry: ConfigEntry<Kind>,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<boolean> {
    return this.write('PUT /v1/config', { query: { cas }, body: entry as BodyOf<'PUT /v1/config'>, options })
  }

  /** False if `cas` does not match. */
  delete(kind: string, name: string, options: RequestOptions & Cas): Promise<boolean>
  delete(kind: string, name: string, options?: RequestOptions): Promise<void>
  delete(
    kind: string,
    name: string,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<unknown> {
    return this.write('DELETE /v1/config/{kind}/{name}', { path: { kind, name }, query: { cas }, options })
  }

  /** Applies all changes atomically, regardless of order. Returns false and changes nothing if a `CAS` does not match. Not in Consul. */
  apply(changes: readonly EntryChange[], options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/config-batch', { body: changes as BodyOf<'PUT /v1/config-batch'>, options })
  }
}

/** Links that share chosen services with another cluster or namespace. */
export class Peerings extends Endpoints {
  list(options?: ReadOptions): Read<readonly Peering[]> {
    return this.read('GET /v1/peerings', { options })
  }

  /** Undefined if there is no such peering. */
  get(name: string, options?: ReadOptions): Read<Peering | undefined> {
    return this.read('GET /v1/peering/{name}', { path: { name }, absent: { data: undefined }, options })
  }

  /** Replaces the given lists. False if the peering has changed since `cas`, its `ModifyIndex`. Not in Consul. */
  update(
    name: string,
    lists: PeeringLists,
    { cas, ...options }: RequestOptions & Partial<Cas> = {},
  ): Promise<boolean> {
    return this.write('PUT /v1/peering/{name}', { path: { name }, query: { cas }, body: lists, options })
  }

  delete(name: string, options?: RequestOptions): Promise<void> {
    return this.write('DELETE /v1/peering/{name}', { path: { name }, options })
  }

  /** Cancels earlier tokens for that peer. */
  generateToken(
    peering: PeeringTokenRequest,
    options?: RequestOptions,
  ): Promise<{ readonly PeeringToken: string }> {
    return this.write('POST /v1/peering/token', { body: peering, options })
  }

  async establish(peering: EstablishPeeringRequest, options?: RequestOptions): Promise<void> {
    await this.write('POST /v1/peering/establish', { body: peering, options })
  }

  /** What the entry `exported-services` and the peerings' `Exports` select. */
  exportedServices(options?: ReadOptions): Read<readonly ExportedService[]> {
    return this.read('GET /v1/exported-services', { options })
  }

  /** The services with imported instances, once for each peer. */
  importedServices(options?: ReadOptions): Read<readonly ImportedService[]> {
    return this.read('GET /v1/imported-services', { options })
  }
}
