import { chain as chainRecord } from '../../../src/features/mesh/chain/chain.ts'
import { returned } from '../from-record.ts'
import { done, filter, operation, warnings, type Topic } from '../operation.ts'
import { about, duration, either, flag, freeForm, integer, list, named, object, optional } from '../schema.ts'
import { ofService } from '../schemas/catalog.ts'
import { gatewayEntries } from '../schemas/gateways.ts'
import { meshGateway } from '../schemas/proxy.ts'
import { trafficEntries } from '../schemas/traffic.ts'

const configEntry = named(
  'ConfigEntry',
  'An entry of any kind; `Kind` tells which.',
  either([...trafficEntries, ...gatewayEntries]),
)

const chain = returned(
  'DiscoveryChain',
  "The path of a service's calls through routers, splitters and resolvers.",
  chainRecord,
  {
    ServiceName: 'The called service.',
    Datacenter: 'The datacenter.',
    CustomizationHash: 'Set if an override changed the chain.',
    Default: 'No config entry shapes it.',
    Protocol: "The service's protocol.",
    ServiceMeta: 'The metadata of its `service-defaults`.',
    'EnvoyExtensions?': about(
      list(freeForm('An extension.')),
      'Those of its defaults, if they came from Consul.',
    ),
    StartNode: 'The key of the first step in `Nodes`.',
    Nodes: 'The steps.',
    Type: 'The kind of step.',
    'Nodes.Name': "The step's name.",
    Routes: 'For a router.',
    Splits: 'For a splitter.',
    Resolver: 'For a resolver.',
    Definition: 'As in the config entry.',
    NextNode: 'A key of `Nodes`.',
    Weight: "In percent of the splitter's calls.",
    ConnectTimeout: 'The limit for connecting.',
    RequestTimeout: 'The limit for a request.',
    Target: 'A key of `Targets`.',
    Failover: 'Used while the target has no healthy instance.',
    'Nodes.Resolver.Failover.Targets': 'Keys of `Targets`, in order.',
    LoadBalancer: 'How to choose an instance.',
    Targets: 'The sets of instances at which calls end.',
    ID: "The target's key.",
    Service: 'Its service.',
    ServiceSubset: "Its subset's name.",
    MeshGateway: 'How calls reach it.',
    Subset: "Its subset's definition.",
    TransparentProxy: 'Only Consul agents read it.',
    External: 'It has an `ExternalSNI`.',
    SNI: 'Its TLS server name.',
    Name: 'Its cluster in Envoy.',
    AutoVirtualIPs: "The service's virtual addresses.",
    ManualVirtualIPs: 'Always null.',
  },
)
const compiled = object({ Chain: about(chain, 'The chain.') }, 'The effect of all entries.')
const compiling = { ...ofService, 'compile-dc?': 'Compiles the chain for callers in this datacenter.' }

const kind = 'The kind of entry, such as `service-defaults`.'
const ofEntry = { kind, name: "The entry's name." }
const cas = integer('The `ModifyIndex` that the entry must have. 0: it must not exist.')
const needs =
  '`intention:write` for `service-intentions`; `service:write` for the other `service-` kinds, and `service:read` on their destinations; else `mesh:write`'
const reading = {
  read: 'blocking',
  needs:
    '`intention:read` for `service-intentions`; `mesh:read` for routes, certificates and exports; none for `proxy-defaults` and `mesh`; else `service:read`',
} as const
const returns = flag('`false` if an index did not match, and nothing changed.')

export const config: Topic = {
  name: 'config',
  title: 'Config entries',
  introduction:
    '[Config entries](../mesh-traffic.md#config-entries) define the protocols, [routing](../mesh-traffic.md#routing) and [gateways](../mesh-traffic.md#gateways) of the service mesh.',
  operations: [
    operation('setConfigEntry', 'PUT /v1/config', 'Write an entry', {
      details: 'Replaces the entry with the same kind and name.',
      needs,
      parameters: { 'cas?': cas },
      body: configEntry,
      returns,
      headers: warnings,
      examples: [{ body: { Kind: 'service-defaults', Name: 'shop', Protocol: 'http' } }],
    }),
    operation('listConfigEntries', 'GET /v1/config/{kind}', 'List entries', {
      ...reading,
      parameters: { kind: `${kind} Empty for all kinds.`, ...filter },
      returns: list(configEntry, 'Those that the token may read.'),
    }),
    operation('readConfigEntry', 'GET /v1/config/{kind}/{name}', 'Read an entry', {
      ...reading,
      parameters: ofEntry,
      returns: configEntry,
      replies: { 404: 'There is no such entry.' },
    }),
    operation('deleteConfigEntry', 'DELETE /v1/config/{kind}/{name}', 'Delete an entry', {
      needs,
      parameters: { ...ofEntry, 'cas?': cas },
      returns: either([flag(), freeForm()], 'With `cas`, whether it matched. Otherwise `{}`.'),
    }),
    operation('applyConfigEntries', 'PUT /v1/config-batch', 'Change several entries atomically', {
      details: 'Only the result must be valid, so the order does not matter.',
      needs,
      returns,
      headers: warnings,
      body: list(
        object(
          optional({
            Set: about(configEntry, 'An entry to write.'),
            Delete: object({ Kind: kind, Name: ofEntry.name }, 'An entry to delete, instead of `Set`.'),
            CAS: cas,
          }),
        ),
      ),
      examples: [
        {
          body: [
            { Set: { Kind: 'service-defaults', Name: 'cart', Protocol: 'http' } },
            {
              Set: {
                Kind: 'service-splitter',
                Name: 'cart',
                Splits: [{ Weight: 90 }, { Weight: 10, Service: 'shop' }],
              },
            },
          ],
        },
      ],
    }),
    operation(
      'acceptPrimaryEntries',
      'PUT /v1/config-accept-primary',
      "Accept the primary datacenter's entries",
      {
        details:
          'For a datacenter that used to be its own primary, or whose primary has changed. Replication may then replace or delete all its policies, roles, global tokens, entries and intentions, except an `exported-services` entry that applies.',
        returns: done,
      },
    ),
    operation('readDiscoveryChain', 'GET /v1/discovery-chain/{service}', 'Read the routing of a service', {
      read: 'blocking',
      parameters: {
        ...compiling,
        ...optional({
          'override-protocol': 'Assumes this protocol.',
          'override-connect-timeout': duration('Assumes this limit for connecting.'),
          'override-mesh-gateway': 'Assumes this mesh gateway mode.',
        }),
      },
      returns: compiled,
    }),
    operation(
      'compileDiscoveryChain',
      'POST /v1/discovery-chain/{service}',
      "Read the routing with an upstream's settings",
      {
        details: 'It changes nothing.',
        read: 'blocking',
        parameters: compiling,
        body: object(
          optional({
            OverrideProtocol: 'Assumes this protocol.',
            OverrideConnectTimeout: duration('Assumes this limit for connecting.'),
            OverrideMeshGateway: about(meshGateway, 'Assumes this mode.'),
          }),
        ),
        returns: compiled,
      },
    ),
  ],
}
