/** Where the mesh answers otherwise than that of Consul 1.22.5, and why. */
import { escapeRegex } from '../../../src/features/mesh/envoy/json.ts'
import type { Difference } from '../difference.ts'
import { refusal, withHeaders, withMembers, without, withoutHeaders, type Members } from '../expectation.ts'
import { refusals } from './refusals.ts'

const containing = (text: string): RegExp => new RegExp(escapeRegex(text))

const fromLeader = { 'x-consul-knownleader': 'true', 'x-consul-lastcontact': '0' }

const waitable = {
  ...fromLeader,
  'x-consul-index': 'an index',
  'x-consul-query-backend': 'blocking-query',
}

const hasNoIndexInConsul =
  /^\/v1\/(config\/|connect\/(ca\/(configuration|roots\?pem)|intentions\/(check|exact|[{\d])))/

export const inMesh: readonly Difference[] = [
  {
    why: 'Every read of the mesh can be waited for, also that of an entry or an intention that is not there.',
    ours: (theirs, { method, target }) =>
      method === 'GET' && hasNoIndexInConsul.test(target) && [200, 404].includes(theirs.status)
        ? { ...theirs, headers: { ...waitable, ...theirs.headers } }
        : theirs,
  },
  {
    why: 'A central transparent mode and whatever needs peering are refused, because they would have no effect.',
    ours(theirs, { method, body }) {
      if (method !== 'PUT' || !body.includes('"Name":"unsupported"')) return theirs
      return refusal(500, /(Mode|Peer) = "(transparent|west)" is not supported: /)
    },
  },
  {
    why: 'An intention that cannot be decoded gets 400, like other bodies, and one without names is told what it lacks.',
    ours(theirs, { line }) {
      if (line === 'POST /v1/connect/intentions {}') return refusal(500, 'SourceName must be set')
      return /^POST \/v1\/connect\/intentions( \[\])?$/.test(line)
        ? refusal(400, /^Request decode failed: (EOF|the body: expected an object)/)
        : theirs
    },
  },
  {
    why: 'The catalog takes a `Kind` without `Proxy`, because agents of release 0.3.0 send nothing else.',
    ours: (theirs, { heading }) =>
      heading === 'A proxy without settings'
        ? { ...withHeaders(theirs, { 'content-type': 'application/json' }), status: 200, body: true }
        : theirs,
  },
  {
    why: "A refusal in the mesh adds the entry, the field, the value and the remedy to Consul's sentence, or has its own.",
    ours(theirs, { area }) {
      const { status, body } = theirs
      if (!area.startsWith('mesh-') || status < 400 || typeof body !== 'string') return theirs
      if (/^(Conflicting flags|Selector )/.test(body)) return theirs
      const [, ours] = refusals.find(([words]) => body.includes(words)) ?? []
      const sentence = body.replace(/^.*1 error occurred:\n\t\* /, '').trimEnd()
      return { ...theirs, body: containing(ours ?? sentence) }
    },
  },
  {
    why: "Entries have no `Hash`, which is that of a structure in Go and only serves Consul's replication.",
    ours: (theirs, { target }) =>
      target.startsWith('/v1/config/') ? withMembers(theirs, (members) => without(members, 'Hash')) : theirs,
  },
  {
    why: 'The status of a gateway or a route is computed at each read. So it has our words and no time, and changes no index.',
    ours: (theirs, { area }) =>
      area === 'mesh-routes'
        ? withMembers(theirs, (members) => {
            if ('LastTransitionTime' in members) return { ...members, Message: /./, LastTransitionTime: null }
            return 'Status' in members && 'Kind' in members ? { ...members, ModifyIndex: 'created' } : members
          })
        : theirs,
  },
  {
    why: 'The root has our name.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        'RootCert' in members ? { ...members, Name: 'Proconsul CA Root Cert' } : members,
      ),
  },
  {
    why: 'The authority is created in one step.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        'Provider' in members && (members['Config'] as Members)['LeafCertTTL'] === '72h'
          ? { ...members, ModifyIndex: 'created' }
          : members,
      ),
  },
  {
    why: 'An agent fetches roots and a leaf at the first request for them, and tells no age. `authorize` answers from its state.',
    ours(theirs, { target, name }) {
      if (target === '/v1/agent/connect/authorize')
        return theirs.status === 200 ? withHeaders(theirs, { 'x-cache': 'HIT', age: '0' }) : theirs
      if (!target.startsWith('/v1/agent/connect/ca/') || theirs.status !== 200) return theirs
      const isFirst = name !== undefined
      return withHeaders(withoutHeaders(theirs, /^age$/), {
        ...fromLeader,
        'x-cache': isFirst ? 'MISS' : 'HIT',
      })
    },
  },
  {
    why: 'A caller from another trust domain is never authorized.',
    ours: (theirs, { body }) =>
      body.includes('spiffe://foreign.consul')
        ? {
            ...theirs,
            body: {
              Authorized: false,
              Reason: 'Identity from an external trust domain: "foreign.consul" is not "UUID.consul"',
            },
          }
        : theirs,
  },
  {
    why: 'A virtual IP is not written into registrations: only lists of the instances of its service show it.',
    ours(theirs, { target }) {
      if (target === '/v1/catalog/node-services/m1')
        return withMembers(theirs, (members) =>
          'Kind' in members ? without(members, 'TaggedAddresses') : members,
        )
      if (!target.endsWith('/connect/bank')) return theirs
      return withMembers(theirs, (members) => {
        const unchanged = { ...members, ModifyIndex: 'created' }
        if ('ServiceKind' in members) return without(unchanged, 'ServiceTaggedAddresses')
        return 'Kind' in members ? without({ ...unchanged, Meta: null }, 'TaggedAddresses') : members
      })
    },
  },
  {
    why: 'A row for pages counts only the checks of its own instances. Those of a sidecar are in the row of the sidecar.',
    ours: (theirs, { target }) =>
      target === '/v1/internal/ui/services'
        ? withMembers(theirs, (members) =>
            members['ConnectedWithProxy'] ? { ...members, ChecksCritical: 0 } : members,
          )
        : theirs,
  },
  {
    why: 'With `?merge-central-config`, rows of the catalog keep the address and the datacenter of their node.',
    ours: (theirs, { target }) =>
      target.includes('?merge-central-config')
        ? withMembers(theirs, (members) =>
            members['Node'] === 'm3' ? { ...members, Address: '10.9.0.3', Datacenter: 'dc1' } : members,
          )
        : theirs,
  },
]
