/**
 * Where an agent of Consul answers otherwise with our servers than with its own, beside what `on-purpose.ts` lists.
 */
import type { Difference } from './difference.ts'
import { reworded, withHeaders, withMembers, without, withoutHeaders, type Members } from './expectation.ts'

const release = '1.22.0'

/** What servers say about themselves, in gossip, in the catalog, and about their health. */
function ofOurRelease(members: Members): Members {
  if (members['role'] === 'consul') return { ...members, build: `${release}:`, bootstrap: '1' }
  if (members['role'] === 'node') return { ...members, bootstrap: undefined }
  if ('SerfStatus' in members) return { ...members, Version: release }
  if ('non_voter' in members || 'raft_version' in members)
    return { ...members, version: release, read_replica: 'false' }
  return members
}

/** Of nodes. The agent itself sends no release. */
function withRelease(members: Members): Members {
  const { Node: node, Meta: meta } = members
  if (node !== 'server-1' || !meta) return members
  return { ...members, Meta: { ...meta, 'consul-version': release } }
}

/** Cases whose answers cannot be compared, with the reason. */
export const leftOut: ReadonlyMap<string, string> = new Map([
  [
    'GET /v1/connect/ca/roots?index={roots.X-Consul-Index}&wait=2ms',
    'Consul 1.8 does not rotate its root for a longer key.',
  ],
  [
    'POST /v1/discovery-chain/db {"OverrideMeshGateway":{"Mode":"none"}}',
    'Consul 1.8 ignores this mode within a datacenter.',
  ],
  ['GET /v1/health/state/PASSING', 'Our servers accept the status of a check in capital letters.'],
  [
    'GET /v1/internal/ui/services?filter=Service.Port%20==%2081',
    'The page of an agent cannot filter services by their instances.',
  ],
])

/** Consul 1.8 has neither these kinds of entries nor intentions by name. */
export const isTooNew = /\/intentions\/exact|^GET \/v1\/config\/(mesh|exported-services|service-intentions\/)/

/** It knows no entry of an API gateway either. These are not even asked, because some wait for what never comes. */
export const tooNewArea = 'mesh-routes'

/** Nor does it know named ports. */
export const tooNewHeading = 'Named ports'

/** Where servers of Consul 1.8 answer otherwise about the mesh than newer ones, and ours. */
const inNewerMesh: readonly Difference[] = [
  {
    why: 'Roots come from a server that knows its leader, and with an empty list of intermediates.',
    ours: (theirs, { target }) =>
      target.includes('/ca/roots')
        ? withMembers(withHeaders(theirs, { 'x-consul-knownleader': 'true' }), (members) =>
            members['IntermediateCerts'] === null ? { ...members, IntermediateCerts: [] } : members,
          )
        : theirs,
  },
  {
    why: 'The IDs in a chain have a partition.',
    ours(theirs, { target }) {
      if (!target.startsWith('/v1/discovery-chain/') || theirs.status !== 200) return theirs
      const text = JSON.stringify(theirs.body).replace(/\.default(\.dc\d)?"/g, '.default.default$1"')
      return { ...theirs, body: JSON.parse(text) as unknown }
    },
  },
  {
    why: 'The destination of a route in a chain has no namespace.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        'RetryOnStatusCodes' in members ? without(members, 'Namespace') : members,
      ),
  },
  {
    why: 'Intentions have the indexes of their entry, which all sources of a destination share.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        members['DestinationName'] === 'db' && 'Precedence' in members
          ? { ...members, ModifyIndex: 'later' }
          : members,
      ),
  },
  {
    why: 'Instances in the mesh show their virtual IP.',
    ours: (theirs) =>
      withMembers(theirs, (members) => {
        const prefix = 'ServicePort' in members ? 'Service' : ''
        const port = members[`${prefix}Port`]
        if (!(`${prefix}Weights` in members) || (port !== 21_000 && port !== 443)) return members
        const virtual = { 'consul-virtual': { Address: 'VIRTUAL IP', Port: port } }
        return { ...members, [`${prefix}TaggedAddresses`]: virtual }
      }),
  },
]

const ownMeta = { 'consul-network-segment': '', 'consul-version': 'VERSION' }

const isSegment = (meta: unknown): boolean =>
  typeof meta === 'object' && meta !== null && 'consul-network-segment' in meta

export const throughConsul: readonly Difference[] = [
  {
    why: 'A server tells its release in its meta, as those of newer Consul do.',
    ours(theirs) {
      return withMembers(theirs, (members) => {
        const { Meta: meta, NodeMeta: nodeMeta, ModifyIndex: modified } = members
        if (isSegment(nodeMeta)) return { ...members, NodeMeta: ownMeta }
        if (!isSegment(meta)) return members
        return { ...members, Meta: ownMeta, ...(modified !== undefined && { ModifyIndex: 'created' }) }
      })
    },
  },
  ...inNewerMesh,
  {
    why: "The catalog stores the proxies that Consul's agents send as they are, also invalid ones.",
    ours: (theirs, { heading }) =>
      heading === 'Registrations in the catalog that are refused'
        ? { ...withHeaders(theirs, { 'content-type': 'application/json' }), status: 200, body: true }
        : theirs,
  },
  {
    why: 'Agents of Consul 1.8 do not tell the default policy.',
    ours: (theirs) => withoutHeaders(theirs, /default-acl-policy/),
  },
  {
    why: 'An instance without checks has an empty list of them.',
    ours: (theirs) =>
      withMembers(theirs, (members) => (members['Checks'] === null ? { ...members, Checks: [] } : members)),
  },
  {
    why: 'Our servers have another release.',
    ours: (theirs) => withMembers(withMembers(theirs, ofOurRelease), withRelease),
  },
  {
    why: 'An error says in which step a change failed.',
    ours: (theirs) =>
      typeof theirs.body === 'string' ? { ...theirs, body: `raft apply failed: ${theirs.body}` } : theirs,
  },
  {
    why: 'An error when a session is created says the same in its own words.',
    ours: (theirs) =>
      typeof theirs.body === 'string' ? { ...theirs, body: `apply failed: ${theirs.body}` } : theirs,
  },
  {
    why: 'Some sentences name the same fault in other words.',
    ours: (theirs) =>
      reworded(theirs, [
        [/^Must provide service name with ID$/, /^Must provide service name/],
        [/^check node "b" does not match node "a"$/, /^Node 'b' for check 'c' doesn't match/],
        [/user event exceeds configured limit/, /^user event exceeds configured limit/],
        [/object missing primary index/, /^Must provide a CheckID or Name/],
        [/Missing service registration on node/, /Missing service registration on node/],
        [/index error: /, /^raft apply failed: invalid session/],
        [/^failed compiling template: /, /^raft apply failed: failed compiling template: /],
      ]),
  },
]
