/** What reads requests and configuration. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { readPolicy } from '../../src/access/read-policy.ts'
import { rulesIn, type Policy } from '../../src/access/policy.ts'
import { merge, RuleSet } from '../../src/access/rule-set.ts'
import { fillIn } from '../../src/config/idle-interfaces.ts'
import { parseHcl } from '../../src/formats/hcl.ts'
import { loadConfig } from '../../src/config/load.ts'
import { parseStreamRequest } from '../../src/features/cache/server/publisher.ts'
import { schema } from '../../src/features/features.ts'
import { decodeEntry } from '../../src/features/mesh/entries/decode.ts'
import { acceptedEntry } from '../../src/features/mesh/entries/validation/validate.ts'
import { decodeBody } from '../../src/records/decode.ts'
import { accepted } from '../features/mesh/entries/recorded.ts'
import { formats } from '../../src/features/notifications/formats.ts'
import { checkJson, parseTemplate } from '../../src/features/notifications/template.ts'
import { exampleViews } from '../../src/features/notifications/view.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import { unlimited } from '../../src/base/budget.ts'
import { compile, FieldMismatch } from '../../src/api/filter/compile.ts'
import { instanceFields } from '../../src/api/filter/fields.ts'
import { parse, SyntaxFault } from '../../src/api/filter/parse.ts'
import { QueryString } from '../../src/api/query-string.ts'
import { cleanPath, isUnprintable } from '../../src/api/http/request-path.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { parseDurationMs } from '../../src/base/duration.ts'
import { RegistryError } from '../../src/base/failure.ts'
import { Conversion } from '../../src/archive/consul/index.ts'
import { cases } from '../compat/case.ts'
import { guardedWorld } from '../support/agent-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import type { Target } from './targets.ts'
import { allTables, newStore } from '../support/new-store.ts'
import { HistoryWorld, instance } from '../features/history/world.ts'

const noBody = Buffer.alloc(0)
const bytesOf = (texts: readonly string[]): Buffer[] => texts.map((text) => Buffer.from(text))

type Refusal = new (...details: never[]) => Error

/** What a reader says to its caller is no fault; anything else it throws is. */
function refusing(read: () => unknown, ...refusals: readonly Refusal[]): unknown {
  try {
    return read()
  } catch (error) {
    if (refusals.some((refusal) => error instanceof refusal)) return undefined
    throw error
  }
}

/** The first line is method and target, with a header behind them if there is one; the rest is the body. */
const requests = cases
  .filter(({ until, body }) => until === undefined && body.length < 2_000)
  .map(({ method, target, header, body }) => `${method} ${target} ${header?.join(' ') ?? ''}\n${body}`)

/** Some mistakes are a 500 in Consul too, with a sentence that `test/compat` compares. A fault of ours has its own. */
async function answer(api: ApiHandler, input: Buffer): Promise<void> {
  const end = input.indexOf(10)
  const [method = '', target = '', name = 'accept', ...value] = input
    .toString('latin1', 0, end < 0 ? undefined : end)
    .split(' ')
  const [path = '', query = ''] = target.split('?')
  const refused = refusing(
    () => isUnprintable(path, method) || cleanPath(path) !== path || 'served',
    RegistryError,
  )
  if (refused !== 'served') return
  const cancellation = new Cancellation()
  const reply = api({
    method,
    namespace: 'default',
    path,
    query,
    headers: { [name.toLowerCase()]: value.join(' ') },
    body: end < 0 ? noBody : input.subarray(end + 1),
    cancellation,
  })
  // Nobody makes news here: who waits for some gets what there is.
  const impatient = setImmediate(() => cancellation.cancel())
  const { body } = await reply
  clearImmediate(impatient)
  if (body.includes('internal error')) throw new Error('a fault of ours')
}

/** Time stands still, so a request for a leaf would wait for ever for the authority of a new cluster. */
async function foundedAgent(): Promise<ApiHandler> {
  const { api, registry } = await guardedWorld()
  registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'c1' })
  await ask(api, 'PUT /v1/connect/ca/configuration', { body: { Provider: 'consul', Config: {} } })
  return api
}

/** A key is found under the name that it was written to, whatever letters that has. */
async function keepKey(api: ApiHandler, input: Buffer): Promise<void> {
  const key = input.toString()
  const path = `/v1/kv/${encodeURIComponent(key)}`
  const refused = refusing(
    () => isUnprintable(path, 'PUT') || cleanPath(path) !== path || 'served',
    RegistryError,
  )
  if (refused !== 'served') return
  const put = await ask(api, `PUT ${path}`, { body: 'x' })
  if (put.status === 400) return
  const found = (await ask(api, `GET ${path}`)).json as readonly { readonly Key: string }[]
  const listed = (await ask(api, `GET ${path}?keys`)).json as readonly string[]
  if (found[0]?.Key !== key || !listed.includes(key)) throw new Error(`${JSON.stringify(key)} is not found`)
  await ask(api, `DELETE ${path}`)
}

const expressions = [
  'Node == "a" and (Service.Port != 80 or not Service.Tags contains `x`)',
  'Service.Meta["a b"] matches "^x+$" or Checks.Status in Service.Tags',
  'Service.Tags is not empty and "v1" not in Service.Tags',
  'Node.Meta.rack == 1 or Node.Address not matches "(a|b)*c"',
]
const row = {
  Node: { Node: 'a', Address: '10.0.0.1', Meta: { rack: '1' }, TaggedAddresses: null },
  Service: { Service: 'web', Port: 80, Tags: ['v1', 'x'], Meta: { 'a b': 'xx' } },
  Checks: [{ Status: 'passing' }],
}

const files = [
  'server = true\nports { http = 8501, dns = -1 }\nbind_addr = "{{ GetPrivateIP }}"\n# end',
  'service { name = "web" port = 0x50 check { args = ["true"], interval = "10s" } }\nlimits = { rpc_rate = 1.5e2 }',
  'a = <<EOF\n one\nEOF\nb = <<-END\n  two\n  END\n/* c */ d = "\\u00e9 ${x("y")}"',
  '{"services": [{"id": "a", "name": "b", "checks": [{"ttl": "1m"}]}], "watches": [{"type": "key", "key": "a"}]}',
]
const policies = [
  'namespace "dev" { key "a" { policy = "deny" } } namespace_prefix "" { node "" { policy = "read" } }',
  'key_prefix "a/" { policy = "list" } key "a/b" { policy = "deny" } acl = "read"',
  'service "web" { policy = "write" intentions = "read" }\nservice_prefix "" { policy = "read" }',
  '{"node": {"a": {"policy": "read"}}, "session_prefix": [{"": {"policy": "write"}}], "operator": "write"}',
]
const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

const templates = [
  '{{ GetAllInterfaces | include "network" "10.0.0.0/8" | sort "size,-address" | attr "address" }}',
  '{{ GetInterfaceIPs "eth" }} {{ GetPrivateInterfaces | limit 2 | offset -1 | join "address" " " }}',
  '{{ GetPrivateInterfaces | math "network" "+5" | exclude "flags" "up" | attr "address" }}',
]

function snapshotWithBlocks(): Buffer {
  const world = new HistoryWorld(1_000_000, 5)
  world.write(instance('web-1', 'passing'), instance('web-2', 'critical'), instance('db-1', 'warning'))
  return Buffer.concat([...world.store.snapshot()])
}

const consulStates = ['1.8.7', '1.21.4'].map((release) => {
  const archive = gunzipSync(readFileSync(join(import.meta.dirname, `../releases/consul/${release}.snap`)))
  const stateAt = archive.indexOf('state.bin') + 512
  return archive.subarray(
    stateAt,
    stateAt + Number.parseInt(archive.toString('latin1', stateAt - 388, stateAt - 377), 8),
  )
})

const meshRequests = [
  'POST /v1/connect/intentions \n{"SourceName": "a", "DestinationName": "b", "Action": "deny", "Meta": {"k": "v"}}',
  'PUT /v1/connect/intentions/exact?source=default/a&destination=c \n{"Permissions": [{"Action": "allow", "HTTP": {"PathRegex": "/a+"}}]}',
  'GET /v1/connect/intentions/match?by=source&name=default/default/a&name=* \n',
  'GET /v1/connect/intentions/exact?source=peer:p/a&destination=b \n',
  'GET /v1/discovery-chain/a?compile-dc=dc2&override-protocol=http&override-connect-timeout=1s \n',
  'POST /v1/discovery-chain/a \n{"OverrideConnectTimeout": 1000000000, "OverrideMeshGateway": {"Mode": "none"}}',
  'GET /v1/internal/mesh/upstreams/a?default-policy=allow&mesh-gateway=none \n',
  'GET /v1/internal/mesh/defaults/a?upstream=b&upstream=c&mesh-gateway=none \n',
]

export const apiTargets: readonly Target[] = [
  {
    name: 'config entries',
    samples: bytesOf(accepted.map(({ given }) => JSON.stringify(given))),
    open: () => (input) =>
      refusing(() => acceptedEntry(decodeEntry(decodeBody(input, (json) => json))), RegistryError),
  },
  {
    name: 'requests about chains and intentions',
    samples: bytesOf(meshRequests),
    open() {
      const { api, registry } = registryWorld()
      registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'c1' })
      return (input) => answer(api, input)
    },
  },
  {
    name: 'templates of notifications',
    samples: bytesOf(Object.values(formats).flatMap(({ template }) => template ?? [])),
    open() {
      const [view] = exampleViews()
      return (input) => refusing(() => checkJson(parseTemplate(input.toString(), view), view), SyntaxError)
    },
  },
  {
    name: 'snapshots of Consul',
    samples: consulStates,
    open: () => (input) =>
      refusing(() => {
        const conversion = new Conversion(
          allTables,
          (text) => text,
          () => {},
        )
        return [...conversion.add(input), ...conversion.end()]
      }, RegistryError),
  },
  {
    name: 'snapshots with blocks',
    samples: [snapshotWithBlocks()],
    open() {
      const store = newStore()
      return (input) => refusing(() => store.restore().add(input), RegistryError)
    },
  },
  {
    name: 'requests',
    samples: bytesOf(requests),
    open() {
      const opening = foundedAgent()
      return async (input) => answer(await opening, input)
    },
  },
  {
    name: 'names of keys',
    samples: bytesOf([
      'a/b c/',
      'é%2F"\\ü.',
      '../x/..',
      'a//b',
      '%25',
      '日本 😀/…',
      ' . ',
      '?x=1&y#z',
      "+'*()!~",
    ]),
    open() {
      const { api } = registryWorld()
      return (input) => keepKey(api, input)
    },
  },
  {
    name: 'query strings',
    samples: bytesOf(cases.flatMap(({ target }) => target.split('?').slice(1))),
    open: () => (input) =>
      refusing(() => {
        const once = new QueryString(input.toString()).toString()
        const again = new QueryString(once).toString()
        if (once !== again) throw new Error(`${once} became ${again}`)
      }, RegistryError),
  },
  {
    name: 'filters',
    samples: bytesOf(expressions),
    open: () => (input) => {
      refusing(
        () => compile(parse(input.toString()), instanceFields)(row, unlimited),
        SyntaxFault,
        FieldMismatch,
      )
    },
  },
  {
    name: 'configuration files',
    samples: bytesOf(files),
    open: () => (input) => {
      const text = input.toString()
      refusing(() => parseHcl(text), SyntaxError)
      const { config, problems } = loadConfig(['-data-dir=/data', '-hcl', text], host, schema)
      if ((config === undefined) !== problems.length > 0)
        throw new Error('neither a configuration nor a reason')
    },
  },
  {
    name: 'policies',
    samples: bytesOf(policies),
    open: () => (input) => {
      for (const source of ['request', 'state'] as const) {
        const policy = refusing(() => readPolicy(input.toString(), source), SyntaxError) as Policy | undefined
        if (!policy) continue
        for (const name of ['default', 'dev'])
          new RuleSet(merge([rulesIn([policy], name)])).deciding('key', 'write', 'a/b')
      }
    },
  },
  {
    name: 'requests of caches',
    samples: bytesOf([
      '{"subjects":[["service:web","4.a"]],"known":{"epoch":"e","applied":5},"needsLeader":true}',
    ]),
    open: () => (input) => refusing(() => parseStreamRequest(input), RegistryError),
  },
  {
    name: 'templates and durations',
    samples: bytesOf([...templates, '1h2m3.5s', '-10ms', '1µs5ns']),
    open: () => (input) => {
      refusing(() => fillIn(input.toString(), host), Error)
      if (Number.isNaN(parseDurationMs(input.toString()) ?? 0))
        throw new Error('a duration that is no number')
    },
  },
]
