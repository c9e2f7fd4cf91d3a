import { done, operation, type Topic } from '../operation.ts'
import {
  choice,
  duration,
  flag,
  integer,
  list,
  membersOf,
  model,
  object,
  optional,
  texts,
  time,
} from '../schema.ts'

const statuses = ['valid', 'expired', 'used-up', 'revoked']

const terms = {
  Node: 'The only name that it admits. The new host replaces a client agent of that name.',
  NodePrefix: 'It admits only names that begin with this.',
  Ephemeral: flag('Its hosts are forgotten an hour after they leave or fail.'),
  Policies: texts("The names of further policies for its hosts' tokens."),
}

const invitation = model('Invitation', 'The permission for client agents to enrol.', {
  ID: 'Identifies it in lists and logs. It is not secret.',
  Status: choice(statuses, 'Only a valid invitation admits new hosts.'),
  Uses: integer('How many hosts it admits, or 0 for any number.'),
  Used: integer('How many it has admitted.'),
  CreatedAt: time('When it was created.'),
  'ExpiresAt?': time('When it expires. Absent if it never does.'),
  ...terms,
})

const definition = model(
  'InvitationInput',
  'The terms of a new invitation.',
  optional({
    Uses: integer('How many hosts it admits. Default: 1.'),
    Unlimited: flag('It admits any number of hosts. Needs `TTL` or `Permanent`.'),
    TTL: duration('How long it is valid. Default: `1h`.'),
    Permanent: flag('It never expires.'),
    ...terms,
  }),
)

const host = model('EnrolledHost', 'A client agent that has enrolled.', {
  Name: 'Its node name.',
  NodeID: 'Its node ID.',
  Status: choice(['alive', 'failed', 'left', 'unknown'], 'Its state in gossip.'),
  Invitation: 'The ID of the invitation that admitted it.',
  EnrolledAt: time('When it enrolled.'),
  Ephemeral: flag('It is forgotten an hour after it leaves or fails.'),
  ClusterKey: 'The fingerprint of the cluster key that it has followed.',
})

const clusterKey = model('ClusterKeyState', 'The cluster key in use, and how far its replacement has come.', {
  Fingerprint: 'The fingerprint of the key. It changes when a replacement ends.',
  Stage: choice(
    ['settled', 'adding', 'added', 'removing'],
    '`adding` and `removing` are the two passes. At `added`, the old key may be deleted from the files.',
  ),
  ChangingGossipKey: flag('The agents are switching to a new gossip key.'),
  Servers: list(
    object({
      Node: 'Its node name.',
      Datacenter: 'Its datacenter.',
      Keys: texts('The fingerprints of the keys that it trusts. It presents the first.'),
      Error: 'Why it could not be asked, or empty.',
    }),
    'The servers of all datacenters.',
  ),
})

const name = "The host's node name."
const noKey = { 404: 'The cluster has no cluster key.' }
const noHost = { 404: 'No such host has enrolled, or the cluster has no cluster key.' }

export const enrolment: Topic = {
  name: 'enrolment',
  title: 'Invitations and hosts',
  introduction:
    'These endpoints need a cluster that is [secured by a cluster key](../secured-cluster.md). Each datacenter has its own invitations and hosts.',
  operations: [
    operation('createInvitation', 'PUT /v1/invitation', 'Create an invitation', {
      body: definition,
      isBodyOptional: true,
      replies: noKey,
      returns: model('CreatedInvitation', 'An invitation with its secret.', {
        ...membersOf(invitation),
        Secret: "The text for a host's `invite_file`. No other response has it.",
      }),
    }),
    operation('listInvitations', 'GET /v1/invitations', 'List invitations', {
      returns: list(invitation, 'Oldest first, without their secrets.'),
      replies: noKey,
    }),
    operation('revokeInvitation', 'DELETE /v1/invitation/{id}', 'Revoke an invitation', {
      details: 'The hosts that it has admitted stay enrolled.',
      parameters: { id: "The invitation's ID." },
      returns: done,
      replies: { 404: 'There is no such invitation, or the cluster has no cluster key.' },
    }),
    operation('listEnrolledHosts', 'GET /v1/hosts', 'List enrolled hosts', {
      returns: list(host, 'By name. Servers are not among them.'),
      replies: noKey,
    }),
    operation('readEnrolledHost', 'GET /v1/host/{name}', 'Read an enrolled host', {
      parameters: { name },
      returns: host,
      replies: noHost,
    }),
    operation('removeEnrolledHost', 'DELETE /v1/host/{name}', 'Remove an enrolled host', {
      details: 'The servers close its connections, delete its token and deregister its node.',
      parameters: {
        name,
        'stolen?': flag(
          'Also revokes its invitation and replaces the gossip key. This works for 30 days after a removal too. If another host has the name by then, status 400 lists their keys, one of which replaces `name`.',
        ),
      },
      returns: model('RemovedHost', 'A host that was removed.', {
        Name: 'Its node name.',
        Invitation: 'The ID of the invitation that admitted it.',
        InvitationStatus: choice(statuses, 'A valid invitation can still admit other hosts.'),
      }),
      replies: noHost,
    }),
    operation('readClusterKey', 'GET /v1/operator/cluster-key', 'Read the state of the cluster key', {
      returns: clusterKey,
      replies: noKey,
    }),
  ],
}
