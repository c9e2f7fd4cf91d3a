/** A new write route, kind of entry or field needs cases, or a reason here. */
import { expect, test } from 'vitest'
import { entryKinds } from '../../../src/features/mesh/entries/entry.ts'
import type { Shape } from '../../../src/records/types.ts'
import { routes } from '../../support/routes.ts'
import { subjects } from './ask.ts'

const routesWithoutCases: Readonly<Record<string, RegExp>> = {
  'They have no fields, only a name in the path':
    /^DELETE \/v1\/(acl\/[\w-]+|query|connect\/intentions)\/$|^\w+ \/v1\/(session\/(destroy|renew)\/|agent\/\w+\/deregister\/|acl\/logout)$/,
  'They act on a whole agent or cluster':
    /^PUT \/v1\/(agent\/(leave|reload|join\/|force-leave\/)|snapshot|acl\/bootstrap)$/,
  'They need a second cluster, which the tests of peering have': / \/v1\/peering\//,
  'Only Consul Enterprise has them': / \/v1\/(acl\/oidc\/|namespace)/,
  'Only Proconsul has them':
    / \/v1\/(agent\/check\/run\/|kv-purge\/|operator\/adoption\/|invitation\/?|host\/|catalog\/override|health\/(gone\/|silence)|operator\/notifications\/test|config-(batch|accept-primary)|connect\/mesh-gateway-modes)$/,
  'Only our agents and commands call them':
    / \/v1\/internal\/(conditions|sync\/|acl\/(explain|usage|denials)|cluster-services\/|consumers\/|connect\/)/,
}

const fieldsWithoutCases: Readonly<Record<string, RegExp>> = {
  'Servers and agents set them':
    /\.((Create|Modify)Index|(Content)?Hash|CreateTime|(Created|Updated)At|Precedence|Legacy\w+|Person|CentrallyConfigured|ParsedFromCheck)$/,
  'Only answers have them':
    /^(agent service\.Datacenter|catalog\.Check\.(Service(Name|Tags)|Definition\.TTL)|session\.ID|token\.AuthMethod|mesh\.Name)$|^(api-gateway|\w+-route)\.Status/,
  'They are other names of fields with cases': /^(agent service\.Service|ttl check\.CheckID)$/,
  'They need Consul Enterprise or a peer':
    /(Namespace|Partition|Peer(Name)?|SamenessGroup)$|\.(FailoverPolicy|Failover\.Policy|PrioritizeByLocality|RateLimits|ExtAuthz|ExtProc)\b/,
  'We refuse them':
    /\.(AI|Script|EnvoyExtensions|Envoy\w+JSON|JWT)\b|^agent service\.Proxy\.TransparentProxy$|^service-defaults\.Destination|^api-gateway\.(TLS|Listeners\.(Override|Default|TLS\.SDS))$|-route\..*Services\.TLS$/,
  'Consul 1.22.5 lacks them':
    /\.(ECDHCurves|PassingStatuses|BodyContains|Services\.Limits|Matches\.Headers\.Invert)\b|^(api-gateway\.Defaults|agent service\.Proxy\.MutualTLSMode)$/,
  'They need scripts, Docker, Windows or another node':
    /\.((Script)?Args|Shell|DockerContainerID|OSService|AliasNode)$/,
}

function expectReasons(names: readonly string[], reasons: Readonly<Record<string, RegExp>>): void {
  const patterns = Object.values(reasons)
  expect(names.filter((name) => !patterns.some((pattern) => pattern.test(name)))).toEqual([])
  expect(patterns.filter((pattern) => !names.some((name) => pattern.test(name)))).toEqual([])
}

test('every write route has cases', () => {
  const sent = subjects
    .flatMap(({ write, update }) => [write, update || write])
    .map((line) => line.split('?')[0] ?? '')
  const all = routes.all.filter(({ isWrite }) => isWrite).map(({ method, pattern }) => `${method} ${pattern}`)
  const isSent = (route: string): boolean =>
    sent.some(
      (line) => line === route || (route.endsWith('/') && line.startsWith(route) && !all.includes(line)),
    )
  expectReasons(
    all.filter((route) => !isSent(route)),
    routesWithoutCases,
  )
})

test('every kind of entry has cases', () => {
  expect(subjects.map(({ name }) => name)).toEqual(expect.arrayContaining([...entryKinds]))
})

test('every field has cases', () => {
  // A record that occurs in several places needs its cases only once.
  const records = new Map<string, { readonly path: string; readonly missing: Set<string> }>()
  function visit(shape: Shape, value: unknown, path: string): void {
    const members = typeof value === 'object' && value !== null ? value : {}
    if ('item' in shape)
      for (const item of [undefined, ...Object.values(members)]) visit(shape.item, item, path)
    if (shape.kind !== 'object') return
    const names = Object.keys(shape.fields)
    const known = records.get(names.join()) ?? { path, missing: new Set(names) }
    records.set(names.join(), known)
    const given = new Map(Object.entries(members).map(([name, each]) => [name.toLowerCase(), each]))
    for (const [name, inner] of Object.entries(shape.fields)) {
      if (given.get(name.toLowerCase()) !== undefined) known.missing.delete(name)
      visit(inner, given.get(name.toLowerCase()), `${path}.${name}`)
    }
  }
  for (const { name, shape, body, identity } of subjects)
    if (shape) visit(shape, identity ? { ...identity, ...(body as object) } : body, name)
  const missing = [...records.values()].flatMap(({ path, missing }) =>
    [...missing].map((name) => `${path}.${name}`),
  )
  expectReasons(missing, fieldsWithoutCases)
})
