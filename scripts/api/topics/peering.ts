import { indexes } from '../from-record.ts'
import { operation, warnings, type Topic } from '../operation.ts'
import {
  about,
  choice,
  flag,
  freeForm,
  integer,
  labels,
  list,
  model,
  object,
  orNull,
  texts,
  time,
} from '../schema.ts'

const lists = {
  SharedNames: texts('The plain service names that this peer answers, in lower case.'),
  ListedNames: texts('Those of `SharedNames` that also appear in the lists of services and checks.'),
  Exports: texts('The services that this peering exports by its own list, or `*` for all.'),
}

const streamStatus = model(
  'PeeringStreamStatus',
  'What crosses a peering. A change of it ends no blocking query.',
  {
    ImportedServices: orNull(texts('The services that the peer exports to us.')),
    ExportedServices: orNull(
      texts('The services that the peer gets, or will get once there is a link, with `*` resolved.'),
    ),
    LastHeartbeat: orNull(time("When the peer's last heartbeat arrived.")),
    LastReceive: orNull(time('When its last message arrived.')),
    LastSend: orNull(time('When our last message left.')),
    'LastError?': 'Why the link fails, and the remedy.',
    'ImportProblems?': labels('Why instances of the peer are missing here, by service in lower case.'),
  },
)

const peering = model('Peering', 'Our half of a link to another cluster or namespace. It has no secrets.', {
  ID: 'Its UUID.',
  Name: 'Our name for the peer.',
  'Meta?': labels('Your own keys and values.'),
  State: choice(
    ['PENDING', 'ESTABLISHING', 'ACTIVE', 'FAILING', 'TERMINATED'],
    'The [state of the link](../peering.md#when-the-link-fails).',
  ),
  StateSince: time('When it entered that state.'),
  'PeerID?': 'On the side that dials: the `ID` of the other half.',
  'PeerCAPems?': texts('On the side that dials: the certificates that it trusts.'),
  'PeerServerName?': "On the side that dials: the name in the peer's certificate.",
  'PeerServerAddresses?': texts("On the side that dials: the addresses of the peer's servers."),
  ...lists,
  StreamStatus: about(streamStatus, 'What crosses the link, and why it fails.'),
  Remote: object(
    { Partition: 'Its partition.', Datacenter: 'Its datacenter, once that is known.' },
    'Where the peer is.',
  ),
  ...indexes,
})

const naming = {
  PeerName: 'Our name for the peer: a DNS label in lower case.',
  'Meta?': labels('Your own keys and values, for a new peering.'),
}
const parameters = { name: 'Our name for the peer.' }
const replies = { 404: 'There is no such peering.' }
const forExisting =
  '`peering:write`; for an existing peering also `service:write` for its shared names, and `service:read` for its `Exports`'
const read = 'blocking'

export const peerings: Topic = {
  name: 'peering',
  title: 'Peering',
  introduction:
    'A [peering](../peering.md) shares chosen services with another cluster or namespace. It belongs to the namespace of the request.',
  operations: [
    operation('createPeeringToken', 'POST /v1/peering/token', 'Create a peering token', {
      details: 'It creates the peering if there is none. Only the newest token works, and only once.',
      needs: forExisting,
      body: model('PeeringTokenRequest', 'The peer that may connect.', {
        ...naming,
        'ServerExternalAddresses?': texts(
          "What the peer dials instead of the servers' own addresses, as `host:port`.",
        ),
      }),
      returns: object({ PeeringToken: 'The secret to give to the peer.' }, 'The token.'),
      headers: warnings,
      examples: [{ body: { PeerName: 'west' } }],
    }),
    operation('establishPeering', 'POST /v1/peering/establish', 'Establish a peering', {
      details: "It spends the peer's token, and then keeps dialing the peer. A refusal stores nothing.",
      needs: forExisting,
      body: model('EstablishPeeringRequest', 'The peer to connect to.', {
        ...naming,
        PeeringToken: 'The token that the peer has created.',
      }),
      returns: freeForm('Always empty.'),
      replies: {
        403: 'A right is missing, or the token is spent, cancelled or expired.',
        500: 'The name or the token is invalid, or the peer cannot be reached.',
      },
    }),
    operation('listPeerings', 'GET /v1/peerings', 'List peerings', {
      read,
      returns: list(peering, 'By name.'),
    }),
    operation('readPeering', 'GET /v1/peering/{name}', 'Read a peering', {
      read,
      parameters,
      returns: peering,
      replies,
    }),
    operation('updatePeering', 'PUT /v1/peering/{name}', 'Change the lists of a peering', {
      details: 'It replaces the given lists, and keeps the others.',
      needs:
        '`peering:write`; `service:write` for shared names that are added or removed; to change `Exports`, `mesh:write` and `service:read` for added names',
      parameters: {
        ...parameters,
        'cas?': integer("Changes nothing unless this is the peering's `ModifyIndex`."),
      },
      body: model('PeeringLists', 'The lists to replace.', {
        'SharedNames?': lists.SharedNames,
        'ListedNames?': lists.ListedNames,
        'Exports?': lists.Exports,
      }),
      returns: flag('`false` if `cas` does not match.'),
      replies,
      examples: [{ target: '/v1/peering/west', body: { SharedNames: ['mail'], Exports: ['web'] } }],
    }),
    operation('deletePeering', 'DELETE /v1/peering/{name}', 'Delete a peering', {
      details: 'Its imports and shared names end. If there is a link, the other half becomes `TERMINATED`.',
      needs: '`peering:write`, and `service:write` for its shared names',
      parameters,
      examples: [{ target: '/v1/peering/west' }],
    }),
    operation('listExportedServices', 'GET /v1/exported-services', 'List exported services', {
      read,
      needs:
        "`mesh:read` if the entry exports anything. The peerings' `Exports` are listed as in a peering, with `peering:read`",
      returns: list(
        object({
          Service: "The service's name.",
          Consumers: object({ 'Peers?': texts('Their names.') }, 'The peers that it is exported to.'),
        }),
        "What the `exported-services` entry and the peerings' `Exports` select, with `*` resolved.",
      ),
      headers: {
        'X-Proconsul-Primary-Datacenter':
          'Only in a secondary datacenter, where nothing can be added to the entry: the primary datacenter.',
        'X-Proconsul-Own-Exports':
          '`true` in a secondary datacenter whose entry still applies, from its time as a primary.',
      },
    }),
    operation('listImportedServices', 'GET /v1/imported-services', 'List imported services', {
      read,
      needs:
        '`peering:read` or `mesh:read`, if the namespace has a peering. Without write access to one of them, it lists only the services with `service:read`',
      returns: list(
        object({ Service: "The service's name.", SourcePeer: 'The peer that exports it.' }),
        'The services with imported instances, once for each peer.',
      ),
    }),
  ],
}
