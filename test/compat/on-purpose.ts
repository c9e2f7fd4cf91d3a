/** Where we answer otherwise than Consul 1.22.5, and why. */
import { version } from '../../src/base/version.ts'
import type { Difference } from './difference.ts'
import {
  isQuery,
  refusal,
  reworded,
  withHeaders,
  withMembers,
  without,
  withoutHeaders,
  type Members,
} from './expectation.ts'
import { inMesh } from './mesh/on-purpose.ts'

/** That a server has moved federation states and intentions to their newer form. */
const absentTags = ['ft_fs', 'ft_si']

function tagsOfOurs(tags: Members): Members {
  const kept = Object.entries(tags).filter(([name]) => !absentTags.includes(name))
  return { ...Object.fromEntries(kept), bootstrap: '1' }
}

/** The same faults, in Consul's words and in ours. */
const words: readonly (readonly [theirs: RegExp, ours: RegExp])[] = [
  [/^Request decode failed: json: cannot unmarshal/, /^Request decode failed: [\w. ]+: expected .*, got /],
  [/^Request decode failed: time: /, /^Request decode failed: ([\w.]+: invalid duration|time: )/],
  [
    /^Failed to parse body: .*illegal base64 data/,
    /^Failed to parse body: illegal base64 data at input byte 2$/,
  ],
  [
    /^Failed to parse body: (json: cannot|invalid)/,
    /^Failed to parse body: (the body: expected|Unexpected token)/,
  ],
  [
    /^Error parsing autopilot config: (json: (?!unknown)|time: )/,
    /^Error parsing autopilot config: [\w ]+: (invalid duration: )?expected .*, got /,
  ],
  [/^Invalid Weights: Passing must be/, /Weights\.Passing: expected|^Invalid Weights: Passing must be/],
  [/too large, max size: 524288 bytes\. See http/, /too large, max size: 524288 bytes\. See limits\.kv_max/],
  [/^Unknown service ID 'absent' for check/, /^failed inserting check: .* names service "absent"$/],
  [/^failed to decompress snapshot: (EOF|gzip)/, /^failed to decompress snapshot: (unexpected EOF|gzip)/],
  [/^agent: No node found with name ''/, /^agent: No node found with name 'absent.dc1'$/],
  [/^Error parsing relay factor: strconv/, /^Error parsing relay factor: "x" is not a number$/],
  [/^Error parsing local-only: strconv/, /^Error parsing local-only: "x" is neither true nor false$/],
  [/Cannot set both Port and Ports/, /^Port 1 differs from the default port in Ports, 2; remove Port$/],
  [/One of the Ports must be marked/, /^one of the Ports must be marked as Default$/],
  [/^Selector "Nope" is not valid$/, /: Selector "Nope" is not valid$/],
]

function inOurWords(members: Members): Members {
  const { What: what } = members
  if (typeof what !== 'string') return members
  const told = what
    .replace(/^unknown (KV|node) operation: (\w+)$/, (_, kind: string, verb: string) => {
      return `unknown ${kind === 'node' ? 'Node' : kind} verb "${verb}"`
    })
    .replace(/^Must provide service name .*/, 'Must provide service name with ID')
  return { ...members, What: told }
}

const gRpcPorts = ['grpc_port', 'grpc_tls_port']

export const onPurpose: readonly Difference[] = [
  ...inMesh,
  {
    why: "Only Criteo's build of Consul has these fields of a prepared query, and this end of its version.",
    ours: (theirs) =>
      withMembers(theirs, (members) => {
        if (members['build'] === 'VERSIONcriteo1:') return { ...members, build: 'VERSION:' }
        if (members['HumanVersion'] === 'VERSION-criteo1') return { ...members, HumanVersion: 'VERSION' }
        return without(without(members, 'SkipLocalDatacenter'), 'IncludeAll')
      }),
  },
  {
    why: 'An instance without named ports has no `ServicePorts`, as before Consul 1.22, which shows `null`.',
    ours: (theirs) =>
      typeof theirs.body === 'string'
        ? { ...theirs, body: theirs.body.replaceAll(/ *"ServicePorts": null,\n/g, '') }
        : withMembers(theirs, (members) =>
            members['ServicePorts'] === null ? without(members, 'ServicePorts') : members,
          ),
  },
  {
    why: 'Names of keys are only checked with `disable_kv_key_validation = false`, so that older keys stay in reach.',
    ours: (theirs, { target }) =>
      target === '/v1/kv/trailing%20'
        ? { ...withHeaders(theirs, { 'content-type': 'application/json' }), status: 200, body: true }
        : theirs,
  },
  {
    why: 'An event may have 512 bytes, as before Consul 1.22, which refuses a payload above 300 bytes with 413.',
    ours: (theirs, { target }) =>
      target.startsWith('/v1/event/fire/') && theirs.status === 413
        ? refusal(500, /^user event exceeds configured limit of 512 bytes/)
        : theirs,
  },
  {
    why: 'JSON always has the same type, without a charset. A raw value has none either, because it may be any bytes.',
    ours(theirs, { target }) {
      const type = theirs.headers['content-type']
      if (type === 'application/json; charset=utf-8')
        return withHeaders(theirs, { 'content-type': 'application/json' })
      const isRaw = theirs.status === 200 && /^\/v1\/kv\/.*[?&]raw/.test(target)
      return isRaw && type === 'text/plain; charset=utf-8'
        ? withHeaders(theirs, { 'content-type': 'text/plain' })
        : theirs
    },
  },
  {
    why: 'Keys and sessions tell in which mode they were read, as nodes and services do.',
    ours(theirs, { target }) {
      if (!isQuery(theirs) || 'x-consul-effective-consistency' in theirs.headers) return theirs
      if (target.startsWith('/v1/agent/connect/ca/leaf/')) return theirs
      const mode = /[?&](max_)?stale/.test(target) ? 'stale' : /[?&]consistent/.test(target) && 'consistent'
      return withHeaders(theirs, { 'x-consul-effective-consistency': mode || 'leader' })
    },
  },
  {
    why: 'A plain write to a locked key leaves its `LockIndex` alone, which serves as a fencing token.',
    ours: (theirs, { target }) =>
      target.endsWith('/written-while-locked')
        ? withMembers(theirs, (members) => ('LockIndex' in members ? { ...members, LockIndex: 1 } : members))
        : theirs,
  },
  {
    why: 'A transaction that is refused names all that is wrong, also while a lock is delayed.',
    ours: (theirs, { line }) =>
      /t\/delayed.*t\/absent/.test(line)
        ? withMembers(theirs, (members) =>
            'Errors' in members
              ? {
                  ...members,
                  Errors: [
                    ...(members['Errors'] as []),
                    { OpIndex: 1, What: `key "t/absent" doesn't exist` },
                  ],
                }
              : members,
          )
        : theirs,
  },
  {
    why: '`?passing` leaves the instances in their order.',
    ours: (theirs, { target }) =>
      target.endsWith('/multi?passing') ? { ...theirs, body: (theirs.body as []).toReversed() } : theirs,
  },
  {
    why: 'When the name or the tags of a service change, its checks tell it.',
    ours: (theirs, { target }) =>
      target.startsWith('/v1/health/node/h5')
        ? withMembers(theirs, (members) =>
            'CheckID' in members ? { ...members, ServiceTags: ['new'], ModifyIndex: 'later' } : members,
          )
        : theirs,
  },
  {
    why: 'Errors have no index: it would be that of nothing.',
    ours: (theirs, { target }) =>
      theirs.status >= 400 && (theirs.status !== 404 || target.startsWith('/v1/query/')) && isQuery(theirs)
        ? withoutHeaders(theirs, /^x-consul-(?!default)/)
        : theirs,
  },
  {
    why: "Autopilot's settings, and a node that is not there, can be waited for like everything else.",
    ours(theirs, { method, target }) {
      const isWaitable =
        /^\/v1\/(operator\/autopilot\/configuration|internal\/ui\/node\/absent|coordinate\/node\/(absent)?$)/.test(
          target,
        )
      if (method !== 'GET' || !isWaitable || theirs.status === 500) return theirs
      return withHeaders(theirs, {
        'x-consul-index': 'an index',
        'x-consul-knownleader': 'true',
        'x-consul-lastcontact': '0',
        'x-consul-effective-consistency': target.endsWith('?stale') ? 'stale' : 'leader',
        'x-consul-query-backend': 'blocking-query',
      })
    },
  },
  {
    why: 'Who names an empty key is not sent to where all keys are deleted.',
    ours: (theirs, { method, target }) =>
      method === 'DELETE' && target.startsWith('/v1/kv//') ? refusal(400, /^Missing key name; /) : theirs,
  },
  {
    why: 'Redirections have no page of their own.',
    ours: (theirs) =>
      theirs.status === 307 ? { ...withoutHeaders(theirs, /^content-type$/), body: '' } : theirs,
  },
  {
    why: 'Redirections, unknown and refused paths have the headers of all answers.',
    ours: (theirs) =>
      'vary' in theirs.headers
        ? theirs
        : withHeaders(theirs, { vary: 'Accept-Encoding', 'x-consul-default-acl-policy': 'allow' }),
  },
  {
    why: 'An answer without a body has no type.',
    ours: (theirs) =>
      theirs.body === '' && theirs.headers['content-type'] === 'application/json'
        ? withoutHeaders(theirs, /^content-type$/)
        : theirs,
  },
  {
    why: 'A service with named ports shows its default one as `Port` everywhere. Consul omits it in the lists of a node.',
    ours: (theirs) =>
      withMembers(theirs, (members) => {
        const ports = members['Ports'] as readonly Members[] | undefined
        const usual = ports?.find((port) => port['Default'])
        return usual ? { ...members, Port: usual['Port'] } : members
      }),
  },
  {
    why: 'A service without a port shows `Port: 0`, as until 1.8: some programs read it without a default.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        'EnableTagOverride' in members && !('Port' in members) ? { ...members, Port: 0 } : members,
      ),
  },
  {
    why: 'Instances can be waited for like everything else; Consul streams them, and may then say that nobody leads.',
    ours: (theirs) =>
      'x-consul-query-backend' in theirs.headers
        ? withHeaders(theirs, { 'x-consul-query-backend': 'blocking-query', 'x-consul-knownleader': 'true' })
        : theirs,
  },
  {
    why: 'A transaction that is refused knows that there is a leader.',
    ours: (theirs, { target }) =>
      target.startsWith('/v1/txn') && theirs.headers['x-consul-knownleader'] === 'false'
        ? withMembers(withHeaders(theirs, { 'x-consul-knownleader': 'true' }), (members) =>
            'KnownLeader' in members ? { ...members, KnownLeader: true } : members,
          )
        : theirs,
  },
  {
    why: 'The first answer to `?cached` comes from the cache already: a server has all there is to know.',
    ours: (theirs, { header, target }) =>
      theirs.headers['x-cache'] === 'MISS' && !header && !target.startsWith('/v1/agent/connect/')
        ? withHeaders(theirs, { 'x-cache': 'HIT', age: '0' })
        : theirs,
  },
  {
    why: 'Sentences end without a line break, and name the verb of a transaction as its body does.',
    ours: (theirs, { target }) => {
      if (target.startsWith('/v1/txn')) return withMembers(theirs, inOurWords)
      return String(theirs.body).startsWith('Conflicting flags')
        ? { ...theirs, body: String(theirs.body).trimEnd() }
        : theirs
    },
  },
  {
    why: 'Sentences name the field, the value and the setting, where Consul names types of its code or a page.',
    ours: (theirs) => reworded(theirs, words),
  },
  {
    why: 'Keys and names are UTF-8: other bytes are refused.',
    ours: (theirs, { target }) =>
      target.includes('%FF')
        ? refusal(400, `Bad Request: invalid percent-encoding in the path ${target}`)
        : theirs,
  },
  {
    why: 'A query string that cannot be decoded is refused with a sentence.',
    ours: (theirs, { target }) =>
      target.endsWith('=%zz')
        ? refusal(500, 'invalid URL escape in the query: %zz; use percent-encoding of UTF-8')
        : theirs,
  },
  {
    why: 'A check has an id and a status that exists; the refusal is a 400 where an agent is asked.',
    ours(theirs, { target, body }) {
      if (!/"Status":"odd"/.test(body)) {
        return reworded(theirs, [
          [/failed health check lookup/, /^Must provide a CheckID or Name for the check/],
        ])
      }
      if (target === '/v1/catalog/register') {
        return refusal(500, 'Invalid check status "odd": must be passing, warning or critical')
      }
      return refusal(400, /^(Status for checks must|Bad check status$|Invalid check status: 'odd'$)/)
    },
  },
  {
    why: 'Ports above 65535 are refused.',
    ours: (theirs, { body }) =>
      /"Port":7\d{4}/.test(body)
        ? refusal(400, /Port: expected a whole number from 0 to 65535, got/)
        : theirs,
  },
  {
    why: "An agent shows a service's checks everywhere as in `/v1/agent/checks`, with type and definition.",
    ours(theirs, { target }) {
      if (!target.startsWith('/v1/agent/health/')) return theirs
      return withMembers(theirs, (members) => {
        if (!('CheckID' in members)) return members
        const type = String(members['CheckID']).startsWith('_') ? 'maintenance' : 'ttl'
        return {
          ...members,
          Type: type,
          Interval: '',
          Timeout: '',
          Definition: {},
          ServiceTags: members['ServiceTags'] ?? [],
        }
      })
    },
  },
  {
    why: 'Maintenance ends by order only, not when a service is registered with `replace-existing-checks`.',
    ours: (theirs, { target }) =>
      target.endsWith('/worked-on?format=text') && theirs.status === 200
        ? { ...withHeaders(theirs, { 'x-consul-reason': 'maintenance' }), status: 503, body: 'maintenance' }
        : theirs,
  },
  {
    why: 'What has no checks or no tags has an empty list of them in what a prepared query finds, as elsewhere.',
    ours: (theirs, { target }) =>
      /\/execute(\?|$)/.test(target)
        ? withMembers(theirs, (members) =>
            Object.fromEntries(
              Object.entries(members).map(([name, value]) => [
                name,
                value === null && /^(Checks|(Service)?Tags)$/.test(name) ? [] : value,
              ]),
            ),
          )
        : theirs,
  },
  {
    why: 'Templates of prepared queries take the names and `match` with a number, no sums and no text in quotes.',
    ours: (theirs) =>
      reworded(theirs, [
        [
          /failed compiling template: .*(parse error|unknown function called)/,
          /^raft apply failed: failed compiling template: Bad format .* there is no \$\{.*, only \$\{name\.full\}/,
        ],
      ]),
  },
  {
    why: '`OPTIONS` is allowed for a single prepared query too, and `Allow` says so.',
    ours: (theirs, { method }) =>
      theirs.headers['allow'] === 'GET,PUT,DELETE' && method !== 'OPTIONS'
        ? withHeaders(theirs, { allow: 'OPTIONS,GET,PUT,DELETE' })
        : theirs,
  },
  {
    why: 'An answer to `OPTIONS` never has a body.',
    ours: (theirs, { method }) =>
      method === 'OPTIONS' && theirs.status === 200
        ? { ...withoutHeaders(theirs, /^content-type$/), body: '' }
        : theirs,
  },
  {
    why: 'A service without tags has an empty list of them, for pages too.',
    ours: (theirs, { target }) =>
      target.startsWith('/v1/internal/ui/')
        ? withMembers(theirs, (members) => {
            const tags = 'Tags' in members && { Tags: members['Tags'] ?? [] }
            const serviceTags = 'ServiceTags' in members && { ServiceTags: members['ServiceTags'] ?? [] }
            return { ...members, ...tags, ...serviceTags }
          })
        : theirs,
  },
  {
    why: 'The tags of a row for pages are those of the whole service, sorted, however few instances are shown.',
    ours: (theirs, { target }) =>
      target.startsWith('/v1/internal/ui/services?filter=Service.Port')
        ? withMembers(theirs, (members) => ('Tags' in members ? { ...members, Tags: ['a', 'b'] } : members))
        : theirs,
  },
  {
    why: 'Who scrapes an agent that has no metrics for Prometheus is told what to set, in a comment.',
    ours: (theirs) =>
      theirs.headers['x-consul-reason']?.startsWith('Prometheus')
        ? {
            ...withHeaders(theirs, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }),
            body: `# ${theirs.headers['x-consul-reason']}; see telemetry.prometheus_retention_time\n`,
          }
        : theirs,
  },
  {
    why: '`/v1/agent/version` names our release too.',
    ours: (theirs, { target }) =>
      target === '/v1/agent/version'
        ? { ...theirs, body: { ...(theirs.body as Members), Proconsul: version } }
        : theirs,
  },
  {
    why: 'A check that does not run at intervals has none, however it was registered.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        members['Interval'] === '0s' ? { ...members, Interval: '', Timeout: '' } : members,
      ),
  },
  {
    why: 'Servers announce no port for gRPC: proxies ask the agent on their host.',
    ours: (theirs) =>
      withMembers(theirs, (members) =>
        'grpc_port' in members
          ? Object.fromEntries(Object.entries(members).filter(([name]) => !gRpcPorts.includes(name)))
          : members,
      ),
  },
  {
    why: 'Our servers have tags of their own in gossip, and name our release as their revision.',
    ours: (theirs) =>
      withMembers(theirs, (members) => {
        const { Tags: tags, Revision: revision } = members
        if ('DelegateCur' in members) return { ...members, Tags: tagsOfOurs(tags as Members) }
        return revision === undefined ? members : { ...members, Revision: `proconsul-${version}` }
      }),
  },
  {
    why: 'There are namespaces, and a request for an unknown one is never served from `default`.',
    ours(theirs, { target, line }) {
      const isShared = /^\/v1\/(status|coordinate|operator|agent\/members|catalog\/datacenters)/.test(target)
      if (isShared || !/[?&]ns=x|X-Consul-Namespace: x/.test(line)) return theirs
      return refusal(
        400,
        /^\/v1\/(event|config|agent\/connect)/.test(target)
          ? /exists only in the namespace default/
          : /^Namespace "x" does not exist/,
      )
    },
  },
]
