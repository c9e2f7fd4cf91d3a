import { expect, test } from 'vitest'
import type { ClassifiedRequest } from '../../../src/ports/route.ts'
import { logged } from '../../../src/api/http/request-log.ts'
import { emptyReply } from '../../../src/api/replies.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { openLog } from '../../../src/log/log.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { classify } from '../../support/routes.ts'

const clock = new ManualClock()

function request(path: string, query = ''): ClassifiedRequest {
  const caller = { remoteAddress: '::ffff:10.0.0.9', remotePort: 4711 }
  return classify({
    method: 'GET',
    namespace: 'default',
    path,
    query,
    headers: {},
    body: Buffer.alloc(0),
    cancellation: new Cancellation(),
    caller,
  })
}

function logAt(level: 'debug' | 'info') {
  const lines: string[] = []
  const settings = { levels: { level, areaLevels: {} }, json: false, isColored: false, copies: [] }
  const log = openLog({ ...settings, write: (line) => void lines.push(line.replace(/^\S+ /, '')) })
  return { log, lines }
}

test("a request is logged in Consul's format, with its duration", async () => {
  const { log, lines } = logAt('debug')
  const slow = async () => {
    clock.advance(1_500)
    return emptyReply
  }
  await logged(slow, { clock, log })(request('/v1/kv/a', 'raw'))
  expect(lines).toEqual([
    '[DEBUG] agent.http: Request finished: method=GET url=/v1/kv/a?raw from=10.0.0.9:4711 latency=1.5s\n',
  ])
})

test('a stream is logged when it ends', async () => {
  const { log, lines } = logAt('debug')
  async function* bytes() {
    yield Buffer.from('a')
  }
  const reply = await logged(async () => ({ ...emptyReply, stream: bytes() }), { clock, log })(
    request('/v1/snapshot'),
  )
  expect(lines).toEqual([])
  for await (const _ of reply.stream ?? []) continue
  expect(lines).toEqual([expect.stringContaining('url=/v1/snapshot ')])
})

test('if such lines are not read, a request goes directly to its handler', async () => {
  const { log, lines } = logAt('info')
  const asked = request('/v1/kv/a')
  const reply = Promise.resolve(emptyReply)
  const api = logged(() => reply, { clock, log })
  expect(api(asked)).toBe(reply)
  const end = log.follow({ level: 'debug', json: false }, (line) => void lines.push(line))
  await api(asked)
  end()
  await api(asked)
  expect(lines).toHaveLength(1)
})

test('the line has neither a misplaced secret nor the text of an error, which may quote it', async () => {
  const { log, lines } = logAt('debug')
  const refuse = async () => ({ ...emptyReply, status: 500, body: Buffer.from('no path to dc1?token=hush') })
  await logged(refuse, { clock, log })(request('/v1/acl/token/hush', 'dc=dc1?token=hush'))
  expect(lines).toEqual([expect.stringContaining('/v1/acl/token/<hidden>?dc=dc1?token=<hidden>')])
  expect(lines.join()).not.toContain('hush')
})
