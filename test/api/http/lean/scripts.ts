/** Generates what a client, a handler and the clock do to one connection. */
import { seededRandom, type Random } from '../../../../src/base/random.ts'

/**
 * - `release`: the oldest waiting handler returns.
 * - `stall` and `read`: the client stops and resumes reading.
 * - `timeout`: the socket's timer fires, if it has one. `late-head`: the limit for an incomplete head passes.
 */
export type Action = 'release' | 'stall' | 'read' | 'timeout' | 'late-head' | 'half-close' | 'close' | 'stop'
export type Script = readonly (Action | { readonly send: string })[]

export const limits = { bodyBytesMax: 18_000, headerBytesMax: 6_000 }

export const request = (line: string, fields: readonly string[] = [], body = ''): string =>
  [
    `${line} HTTP/1.1`,
    'Host: agent',
    ...fields,
    ...(body ? [`Content-Length: ${body.length}`] : []),
    '',
    body,
  ].join('\r\n')

const methods = ['HEAD', 'POST', 'DELETE', 'OPTIONS', 'PATCH', 'CONNECT', 'get']
const paths = [
  '/v1/snapshot',
  '/v1/acl/tokens',
  '/v1//kv/a',
  '/v1/kv/%00',
  '/v1/kv/\xC3\xA9',
  '/ui/',
  '*',
  'http://agent/v1/kv/a',
]
const replyHeaders = [
  'Connection:close',
  'date:then',
  'Keep-Alive:max',
  'transfer-encoding:chunked',
  'X-A:%C3%A9',
  'X.A:1',
]
/** The handler obeys these. */
const parameters = [
  ...[0, 4_096, 4_097, 65_536, 65_537, 400_000].map((size) => `size=${size}`),
  ...[204, 304, 307, 404, 429, 499, 500].map((status) => `status=${status}`),
  ...replyHeaders.map((header) => `header=${header}`),
  ...'stream stream=broken index=1&wait token=secret pretty'.split(' '),
  `long=${'x'.repeat(3_000)}`,
]
const fields = [
  ...['close', 'keep-alive', 'upgrade\r\nUpgrade: h2c'].map((value) => `Connection: ${value}`),
  ...['0', '00', '3', '-1', 'x', '20000'].map((value) => `Content-Length: ${value}`),
  ...['X-Consul-Token: a', 'Authorization: Bearer a', 'Accept: a'].flatMap((field) => [
    field,
    `${field}\r\n${field.toUpperCase()}`,
  ]),
  ...'Host: other|Expect: 100-continue|Expect: more|Transfer-Encoding: chunked|Set-Cookie: a|Accept:|Accept: \t\xE9 '.split(
    '|',
  ),
  ...'__proto__: a|constructor: a|Bad Name: a| folded|X-A: \0|X-A: a\nX-B: b|Cache-Control: no-cache'.split(
    '|',
  ),
  `X-Long: ${'x'.repeat(limits.headerBytesMax)}`,
  ...[29, 30, 40].map(
    (count) => `X-Consul-Token: first${Array.from({ length: count }, (_, at) => `\r\nX-${at}: a`).join('')}`,
  ),
]
const bodySizes = [0, limits.bodyBytesMax, limits.bodyBytesMax + 1, 16_384, 16_385]
const actions: readonly Action[] = [
  'stall',
  'read',
  'timeout',
  'timeout',
  'late-head',
  'half-close',
  'close',
  'stop',
]

const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)] as T

function randomRequest(random: Random, name: string): string {
  const rarely = <T>(items: readonly T[], oneIn = 8): T[] =>
    random.below(oneIn) === 0 ? [pick(random, items)] : []
  const [method = pick(random, ['GET', 'PUT'])] = rarely(methods)
  const [path = `/v1/kv/${name}`] = rarely(paths)
  const query = [...rarely(['wait'], 3), ...rarely(parameters, 2), ...rarely(parameters)].join('&')
  const [size = method === 'PUT' ? 1 + random.below(40) : 0] = rarely(bodySizes)
  const text = request(
    `${method} ${path}?${query}`,
    [...rarely(fields, 4), ...rarely(fields)],
    ''.padEnd(size, '\xFFa\r\n'),
  )
  const at = random.below(text.length)
  const [damaged = text] = rarely([
    text.replace('HTTP/1.1', 'HTTP/1.0'),
    text.replace('HTTP/1.1', 'HTTP/1.0\r\nConnection: keep-alive'),
    text.replace('Host: agent\r\n', ''),
    text.slice(0, at) + String.fromCharCode(random.below(256)) + text.slice(at + 1),
    text.slice(0, -1),
    `${text}\r\n`,
    `${request(`PUT ${path}`, ['Transfer-Encoding: chunked'])}1\r\na\r\n0\r\nAccept: trailer\r\n\r\n`,
  ])
  return damaged
}

export function randomScript(seed: number): Script {
  const random = seededRandom(seed)
  const script: Script[number][] = []
  const send = (text: string): void => {
    script.push({ send: text })
    if (random.below(3) === 0) script.push('release')
    if (random.below(6) === 0) script.push(pick(random, actions))
  }
  // Fills the kernel's buffer with responses that are small enough for the lean path.
  if (random.below(10) === 0) {
    script.push('stall')
    for (let left = 5 + random.below(4); left > 0; left--) send(request('GET /v1/kv/a?size=60000'))
  }
  let unsent = ''
  for (let left = 1 + random.below(5); left > 0; left--) {
    unsent +=
      random.below(100) === 0 ? request('GET /v1/kv/a?wait').repeat(66) : randomRequest(random, `k${left}`)
    while (random.below(4) === 0) {
      const at = random.below(unsent.length)
      send(unsent.slice(0, at))
      unsent = unsent.slice(at)
    }
    if (left > 1 && random.below(4) === 0) continue
    send(unsent)
    unsent = ''
  }
  return script
}
