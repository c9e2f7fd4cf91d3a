/** For each limit of a request: the largest one that it allows, and how to make one of any other size. */
export interface Sent {
  readonly line: string
  readonly body?: string | object
}

export interface Row {
  readonly name: string
  readonly largest: number
  readonly make: (count: number) => Sent
  /** The status for the largest request, 200 by default. */
  readonly allowed?: number
  /** The status and the text for one ten times as large. */
  readonly refused: RegExp
}

export const many = <T>(count: number, item: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => item(at))

export const filtered = (path: string, count: number, clause: (at: number) => string): Sent => ({
  line: `GET ${path}filter=${many(count, clause).join(' or ').replaceAll(' ', '+').replaceAll('"', '%22')}`,
})

export const router = (name: string, count: number, regex: (at: number) => string): object => ({
  Kind: 'service-router',
  Name: name,
  Routes: many(count, (at) => ({ Match: { HTTP: { PathRegex: regex(at) } } })),
})

const nodes = '/v1/catalog/nodes?'
const register = (node: string, fields: object): Sent => ({
  line: 'PUT /v1/catalog/register',
  body: { Node: node, Address: '127.0.0.1', ...fields },
})
const setKey = (at: number, bytes: number): object => ({
  KV: { Verb: 'set', Key: `txn/${at}`, Value: 'a'.repeat(bytes) },
})

const tooCostly = /^400 .* too long/
/** The client may still be sending when the server closes the connection. */
const longHead = /^431 |EPIPE|ECONNRESET/
const longBody = /^413 /

/** Written before the rows, for those that read. */
export const preparations: readonly Sent[] = [
  { line: 'PUT /v1/config', body: { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } } },
  register('wordy', {
    Check: { Name: 'wordy', Output: many(4_000, (at) => (Math.sin(at * at) > 0 ? 'a' : 'b')).join('') },
  }),
  {
    line: 'POST /v1/query',
    body: {
      Name: 'echo',
      Template: { Type: 'name_prefix_match' },
      Service: { Service: '${name.full}'.repeat(100) },
    },
  },
  {
    line: 'POST /v1/query',
    body: {
      Name: 'match',
      Template: { Type: 'name_prefix_match', Regexp: '(a)[ab]{900}[cd]' },
      Service: { Service: 'a' },
    },
  },
]

export const rows: readonly Row[] = [
  {
    name: 'comparisons in a filter',
    largest: 20_000,
    make: (count) => filtered(nodes, count, (at) => `Node == n${at}`),
    refused: longHead,
  },
  {
    name: 'ordinary regular expressions in a filter',
    largest: 800,
    make: (count) => filtered(nodes, count, (at) => `Node matches "^web-${at}$"`),
    refused: tooCostly,
  },
  {
    name: 'large regular expressions in a filter',
    largest: 68,
    make: (count) => filtered(nodes, count, (at) => `Node matches "^.{900}${at}$"`),
    refused: tooCostly,
  },
  {
    name: 'repetitions in one regular expression',
    largest: 55,
    make: (count) => filtered(nodes, 1, () => `Node matches "${'a{1000}'.repeat(count)}"`),
    allowed: 500,
    refused: tooCostly,
  },
  {
    name: 'folded ranges in one regular expression',
    largest: 15,
    make: (count) => filtered(nodes, 1, () => `Node matches "(?i)${'[B-%F0%9E%A4%80]'.repeat(count)}"`),
    refused: tooCostly,
  },
  {
    name: 'states of a regular expression on one row',
    largest: 300,
    make: (count) =>
      filtered(
        '/v1/health/node/wordy?',
        Math.ceil(count / 600),
        (at) => `Output matches "a[ab]{${Math.min(count, 900) + at}}[cd]"`,
      ),
    refused: tooCostly,
  },
  {
    name: 'variables in a template',
    largest: 20_000,
    make: (count) => ({
      line: 'POST /v1/query',
      body: {
        Name: `v${count}`,
        Template: { Type: 'name_prefix_match' },
        Service: { Service: '${name.full}'.repeat(count * 1.5) },
      },
    }),
    refused: tooCostly,
  },
  {
    name: 'the name that a template repeats',
    largest: 19_000,
    make: (count) => ({ line: `GET /v1/query/echo${'a'.repeat(count)}/execute` }),
    refused: tooCostly,
  },
  {
    name: 'the name that a template matches',
    largest: 2_500,
    make: (count) => ({ line: `GET /v1/query/match${'ab'.repeat(count / 2)}/execute` }),
    refused: tooCostly,
  },
  {
    name: 'routes with regular expressions',
    largest: 5_000,
    make: (count) => ({ line: 'PUT /v1/config', body: router('routed', count, (at) => `/v[12]/${at}/.*`) }),
    refused: /^400 .*more than 16384 entries/,
  },
  {
    name: 'large regular expressions in an entry',
    largest: 800,
    make: (count) => ({ line: 'PUT /v1/config', body: router('large', count, (at) => `.{900}${at}`) }),
    refused: tooCostly,
  },
  {
    name: 'sources of intentions',
    largest: 5_000,
    make: (count) => ({
      line: 'PUT /v1/config',
      body: {
        Kind: 'service-intentions',
        Name: 'popular',
        Sources: many(count, (at) => ({ Name: `s${at}`, Action: 'allow' })),
      },
    }),
    refused: /^400 .*more than 16384 entries/,
  },
  {
    name: 'changes in a batch',
    largest: 1_000,
    make: (count) => ({
      line: 'PUT /v1/config-batch',
      body: many(count, (at) => ({ Set: router(`batch-${at}`, 5, (route) => `/${route}/.*`) })),
    }),
    refused: longBody,
  },
  {
    name: 'names to match intentions for',
    largest: 1_000,
    make: (count) => ({
      line: `GET /v1/connect/intentions/match?by=source&${many(count, (at) => `name=s${at}`).join('&')}`,
    }),
    refused: /^500 .*1000/,
  },
  {
    name: 'upstreams to resolve defaults for',
    largest: 10_000,
    make: (count) => ({
      line: `GET /v1/internal/mesh/defaults/web?${many(count, (at) => `upstream=${at}`).join('&')}`,
    }),
    refused: longHead,
  },
  {
    name: 'the value of a key',
    largest: 524_288,
    make: (count) => ({ line: 'PUT /v1/kv/large', body: 'a'.repeat(count) }),
    refused: longBody,
  },
  {
    name: 'the name of a key',
    largest: 1_040_000,
    make: (count) => ({ line: `PUT /v1/kv/${'a'.repeat(count)}` }),
    refused: longHead,
  },
  {
    name: 'operations in a transaction',
    largest: 128,
    make: (count) => ({ line: 'PUT /v1/txn', body: many(count, (at) => setKey(at, 4_000)) }),
    refused: longBody,
  },
  {
    name: 'checks in a registration',
    largest: 16_384,
    make: (count) => register('checked', { Checks: many(count, (at) => ({ Name: `c${at}` })) }),
    refused: /^400 .*more than 16384 entries/,
  },
  {
    name: 'tags of a service',
    largest: 16_384,
    make: (count) =>
      register('tagged', { Service: { Service: 'tagged', Tags: many(count, (at) => `t${at}`) } }),
    refused: /^400 .*more than 16384 entries/,
  },
  {
    name: 'tags in a read',
    largest: 100_000,
    make: (count) => ({
      line: `GET /v1/health/service/tagged?${many(count, (at) => `tag=${at}`).join('&')}`,
    }),
    refused: longHead,
  },
  {
    name: 'metadata in a read',
    largest: 60_000,
    make: (count) => ({ line: `GET ${nodes}${many(count, (at) => `node-meta=${at}`).join('&')}` }),
    refused: longHead,
  },
  {
    name: 'values in a body',
    largest: 260,
    make: (count) => ({
      line: 'PUT /v1/catalog/deregister',
      body: { Node: 'none', Address: many(count, () => many(500, () => ({}))) },
    }),
    refused: /^400 .*more than 262144 values/,
  },
  {
    name: 'rules of a policy',
    largest: 30_000,
    make: (count) => ({
      line: 'PUT /v1/acl/policy',
      body: { Name: `p${count}`, Rules: many(count, (at) => `key "${at}" { policy = "read" }\n`).join('') },
    }),
    refused: longBody,
  },
  {
    name: 'the token of a login',
    largest: 131_072,
    make: (count) => ({
      line: 'POST /v1/acl/login',
      body: { AuthMethod: 'none', BearerToken: 'a'.repeat(count) },
    }),
    allowed: 403,
    refused: /^400 .*at most 131072/,
  },
]
