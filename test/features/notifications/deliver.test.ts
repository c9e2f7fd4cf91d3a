/** What receivers get, and what counts as delivered. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { deliver } from '../../../src/features/notifications/deliver.ts'
import {
  changeOf,
  type Change,
  type Facts,
  type Failure,
  type Outgoing,
} from '../../../src/features/notifications/records.ts'
import { readHealthWatch } from '../../../src/features/notifications/settings.ts'
import { Receiver } from '../../support/receiver.ts'

let receiver: Receiver
beforeEach(async () => void (receiver = await Receiver.start()))
afterEach(() => receiver.stop())

const nowMs = 1_800_000_000_000
const failure = (fields: Partial<Failure> = {}): Change =>
  changeOf({
    node: 'host-1',
    serviceId: 'shop-1',
    serviceName: 'shop',
    checkId: 'service:shop-1',
    checkName: 'HTTP',
    isInherited: false,
    status: 'critical',
    since: nowMs / 1_000 - 30,
    output: 'timeout',
    ...fields,
  })

function send(
  fields: object,
  changes = [failure()],
  { signal = new AbortController().signal, isShort = false, event = 'failure' as Outgoing['event'] } = {},
): Promise<string> {
  const http = { path: `${receiver.origin}/hook/path-secret?access_token=query-secret` }
  const watch = readHealthWatch(
    'args' in fields ? { ...fields } : { http_handler_config: http, ...fields },
    'https://ui.example/ui/',
  )
  const message = {
    watch: 'ops',
    sequence: 1,
    id: 'id-1',
    event,
    time: nowMs / 1_000,
    changes,
  } as const
  return deliver(watch, message, { datacenter: 'dc1', nowMs, index: 7, isShort, signal })
}

const hostile = '"}\\\n<!channel> <at user_id="all"></at> @all [a](b) & {{ID}} \ud800'

test('the plain body has the ID and every check, with its output unchanged', async () => {
  await send({}, [failure({ output: hostile.toWellFormed() })])
  expect(receiver.requests[0]?.headers['x-proconsul-message-id']).toBe('id-1')
  expect(receiver.bodies()).toMatchObject([
    {
      ID: 'id-1',
      Event: 'failure',
      Checks: [{ Output: hostile.toWellFormed(), Since: '2027-01-15T07:59:30Z' }],
    },
  ])
})

test('text from checks stays text for Slack', async () => {
  await send({ format: 'slack' }, [failure({ output: hostile })])
  expect(receiver.bodies<{ text: string }>()[0]?.text.split('\n')).toEqual([
    '[CRITICAL] dc1: check "HTTP" of shop on 1 instance',
    'shop: shop-1 on host-1: check "HTTP" is critical: "}\\ &lt;!channel&gt; &lt;at user_id="all"&gt;&lt;/at&gt; @\u200ball [a]\u200b(b) &amp; {{ID}} \ufffd',
    'As of 2027-01-15 08:00:00 UTC',
    'https://ui.example/ui/services/shop?dc=dc1',
  ])
})

test.each(['feishu', 'dingtalk', 'wecom', 'teams'])(
  'only the template itself can mention people in %s',
  async (format) => {
    receiver.answer = () => [200, '{"code":0,"errcode":0}']
    const template = '{"text": "<at>{{#Checks}}{{CheckName}}{{Output}}{{/Checks}}"}'
    await send({ format, template }, [failure({ output: hostile, checkName: hostile })])
    expect(receiver.bodies<{ text: string }>()[0]?.text.match(/<\S*?>|@all|\]\(/g)).toEqual(['<at>'])
  },
)

const facts = (service: string, fields: Partial<Facts> = {}): Facts => ({
  service,
  state: 'degraded',
  healthy: 2,
  instances: 5,
  notes: '',
  tags: [],
  meta: {},
  nodeMeta: {},
  ...fields,
})
const down = { state: 'down', healthy: 0 }
const lastBody = <Body = { Title: string; Text: string }>(): Body => receiver.bodies<Body>().at(-1) as Body

test('a node has one line, and so has each service with its sidecars; those that are down come first', async () => {
  const ofNode = { checkId: 'serfHealth', checkName: 'Serf', isInherited: true }
  await send({}, [
    failure({ ...ofNode, serviceId: '', serviceName: '' }),
    failure({ ...ofNode, serviceId: 'proxy', serviceName: 'shop-sidecar-proxy', facts: facts('shop') }),
    failure({ ...ofNode, facts: facts('shop') }),
    failure({ ...ofNode, serviceId: 'db-1', serviceName: 'db', facts: facts('db', down) }),
  ])
  expect(lastBody()).toMatchObject({
    Title: '[CRITICAL] dc1: node host-1, with 2 services (1 down)',
    Text: [
      'host-1: check "Serf" is critical: timeout',
      'db: down, 0 of 5 healthy; db-1 on host-1',
      'shop: degraded, 2 of 5 healthy; shop-1 on host-1',
      'As of 2027-01-15 08:00:00 UTC',
      'https://ui.example/ui/nodes/host-1?dc=dc1',
    ].join('\n'),
    Services: [
      { Name: 'db', State: 'down' },
      { Name: 'shop', Healthy: 2, Instances: 5 },
    ],
  })
})

const incident = Array.from({ length: 600 }, (_, at) => {
  const name = `service-${at % 60}`
  return failure({ serviceName: name, serviceId: `id-${at}`, output: '错<'.repeat(128), facts: facts(name) })
})

test.each([
  [{}, 4_000],
  [{ format: 'wecom' }, 2_048],
  [{ format: 'slack', max_length: 1_900 }, 1_900],
])('with %j, a large incident has up to %i bytes and names all 60 services', async (fields, bytesMax) => {
  receiver.answer = () => [200, '{"errcode":0}']
  await send({ ...fields, template: '"{{Title}}\\n{{Text}}"' }, incident)
  expect(Buffer.byteLength(lastBody<string>())).toBeLessThanOrEqual(bytesMax)
  expect(new Set(lastBody<string>().match(/service-\d+/g)).size).toBe(60)
})

test('the smallest max_length holds with long names, and a shortened message has no text of checks', async () => {
  const name = '错'.repeat(300)
  await send({ max_length: 200 }, [failure({ serviceName: name, facts: facts(name) })])
  expect(Buffer.byteLength(`${lastBody().Title}\n${lastBody().Text}`)).toBeLessThanOrEqual(200)
  const changes = [failure({ output: 'WHERE 1=1', facts: facts('shop', { notes: 'WHERE' }) })]
  await send({}, changes, { isShort: true })
  expect(receiver.requests[1]?.body).not.toContain('WHERE')
  expect(lastBody()).toMatchObject({ Shortened: true, Text: expect.stringContaining('2 of 5 healthy') })
})

test('templates have notes, tags and metadata, and Alertmanager a team and a link', async () => {
  const labels = { notes: 'see the runbook', tags: ['a', 'b'], meta: { team: 'pay' } }
  const changes = [failure({ facts: facts('shop', labels) })]
  const row = '{{Notes}}|{{ServiceTags}}|{{ServiceMeta.team}}|{{NodeMeta.constructor}}'
  await send({ template: `["{{Text}}", "{{#Checks}}${row}{{/Checks}}"]` }, changes)
  expect(lastBody()).toEqual([
    expect.stringContaining('timeout | Notes: see the runbook'),
    'see the runbook|a,b|pay|',
  ])
  await send({ format: 'alertmanager' }, changes)
  expect(lastBody()).toMatchObject([
    {
      labels: { team: 'pay' },
      annotations: { notes: 'see the runbook', health: 'degraded, 2 of 5 healthy' },
      generatorURL: 'https://ui.example/ui/services/shop?dc=dc1',
    },
  ])
})

test('Teams gets a card of plain text, with a button', async () => {
  receiver.answer = () => [202, '']
  await send({ format: 'teams' }, [failure({ output: '**a** {{DATE(2020-01-01T00:00:00Z)}}' })])
  const line = (text: RegExp) => ({ type: 'RichTextBlock', inlines: [{ text: expect.stringMatching(text) }] })
  const body = [line(/^\[CRITICAL/), line(/\*\*a\*\* \{\u200b\{DATE/), line(/^As of/)]
  const content = {
    type: 'AdaptiveCard',
    body,
    actions: [{ url: 'https://ui.example/ui/services/shop?dc=dc1' }],
  }
  expect(lastBody()).toMatchObject({ type: 'message', attachments: [{ content }] })
})

test('PagerDuty has one alert for each service and severity, and a recovery resolves it', async () => {
  receiver.answer = () => [202, '{"status":"success"}']
  const fields = { format: 'pagerduty', secret: 'integration-key' }
  await send(fields, [failure({ status: 'warning' })])
  await send(fields, [failure({ serviceId: 'shop-2' })])
  await send(fields, [failure({ node: '', serviceId: '', checkId: '_gone' })], { event: 'gone' })
  await send(fields, [failure()], { event: 'recovery' })
  const bodies = receiver.bodies<{ event_action: string; dedup_key: string }>()
  const keys = [...new Set(bodies.map((body) => body.dedup_key))]
  expect(bodies.map((body) => `${body.event_action} ${keys.indexOf(body.dedup_key)}`)).toEqual([
    'trigger 0',
    'trigger 1',
    'trigger 1',
    'resolve 1',
  ])
  expect(bodies[0]).toMatchObject({
    routing_key: 'integration-key',
    payload: { severity: 'warning', source: 'dc1' },
  })
})

test.each([
  ['json', 400, '', {}, { isRefusal: true, retryAfterMs: 0 }],
  ['json', 503, '', {}, { isRefusal: false }],
  ['json', 429, '', { 'Retry-After': '120' }, { isRefusal: false, retryAfterMs: 120_000 }],
  [
    'json',
    403,
    '',
    { 'Retry-After': new Date(nowMs + 5_000).toUTCString() },
    { isRefusal: false, retryAfterMs: 5_000 },
  ],
  ['json', 429, '', { 'Retry-After': '9'.repeat(400) }, { retryAfterMs: 3_600_000 }],
  ['json', 429, '', { 'Retry-After': 'soon' }, { isRefusal: false, retryAfterMs: 0 }],
  ['wecom', 200, '{"errcode":45009}', {}, { isRefusal: false }],
  ['wecom', 200, '{"errcode":45033}', {}, { isRefusal: false }],
  ['dingtalk', 200, '{"errcode":660026}', {}, { isRefusal: false }],
  ['feishu', 400, '{"code":9499,"msg":"too many request"}', {}, { isRefusal: false }],
  ['feishu', 400, '{"code":9499,"msg":"Bad Request"}', {}, { isRefusal: true }],
  ['feishu', 400, '{"code":11232}', {}, { isRefusal: false }],
  ['feishu', 503, '<html>', {}, { isRefusal: false }],
  ['wecom', 200, '{"errcode":40058}', {}, { isRefusal: true }],
  ['slack', 200, '{"ok":false,"error":"not_in_channel"}', {}, { isRefusal: true }],
  ['slack', 200, '{"ok":false,"error":"ratelimited"}', {}, { isRefusal: false }],
  ['teams', 200, 'Webhook message delivery failed with error: timeout', {}, { isRefusal: true }],
  ['teams', 200, 'Microsoft Teams endpoint returned HTTP error 429', {}, { isRefusal: false }],
])(
  '%s: the answer %i %s tells whether to blame the message, and how long to wait',
  async (format, status, body, headers, verdict) => {
    receiver.answer = () => [status, body, headers]
    await expect(send({ format })).rejects.toMatchObject(verdict)
  },
)

test.each([
  ['dingtalk', '{"errcode":310000,"errmsg":"sign not match"}'],
  ['feishu', '{"code":19021,"msg":"sign match fail"}'],
  ['wecom', '{"errcode":40058,"errmsg":"too long"}'],
  ['teams', 'Microsoft Teams endpoint returned HTTP error 413'],
  ['feishu', '<html>proxy</html>'],
])('%s has not accepted a message if it answers 200 with %s', async (format, answer) => {
  receiver.answer = () => [200, answer]
  await expect(send({ format })).rejects.toThrow(`the receiver did not accept the message: ${answer}`)
})

test.each(['ok', '', 'null', '{"ok":true,"message":{"ok":false}}', '{"success":true}'])(
  'Slack, or a chat with its format, has accepted a message if it answers 200 with %j',
  async (answer) => {
    receiver.answer = () => [200, answer]
    expect(await send({ format: 'slack' })).toBe(answer)
  },
)

test.each(['resetAndDestroy', 'end'] as const)(
  'a connection that ends by %s is a refusal, and no connection is none',
  async (how) => {
    const server = createServer((socket) => socket.once('data', () => socket[how]()).on('error', () => {}))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const watch = {
      http_handler_config: { path: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` },
    }
    const whileOpen = await send(watch).catch((error: unknown) => error)
    await once(server.close(), 'close')
    expect(whileOpen).toMatchObject({ isRefusal: true })
    await expect(send(watch)).rejects.toMatchObject({ isRefusal: false })
  },
)

test('DingTalk gets its signature in the URL, and Feishu in the body', async () => {
  receiver.answer = () => [200, '{"code":0,"errcode":0}']
  await send({ format: 'dingtalk', secret: 'SEC1' })
  await send({ format: 'feishu', secret: 'SEC1' })
  expect(Object.fromEntries(receiver.requests[0]?.url.searchParams ?? [])).toEqual({
    access_token: 'query-secret',
    timestamp: '1800000000000',
    sign: createHmac('sha256', 'SEC1').update('1800000000000\nSEC1').digest('base64'),
  })
  expect(receiver.bodies()).toMatchObject([
    { msgtype: 'text', text: { content: expect.stringContaining('shop-1') } },
    {
      msg_type: 'text',
      timestamp: '1800000000',
      sign: createHmac('sha256', '1800000000\nSEC1').digest('base64'),
    },
  ])
})

test('an error has no secret of the request, even if the receiver repeats it', async () => {
  receiver.answer = ({ url, headers }) => [
    404,
    `no ${url.pathname}${url.search} for ${headers.authorization}`,
  ]
  const path = `${receiver.origin.replace('//', '//user:password@')}/hook/path-secret?key=query-secret`
  const sending = send({ http_handler_config: { path, header: { Authorization: ['Bearer header-secret'] } } })
  await expect(sending).rejects.toMatchObject({
    message: `${receiver.origin} returned status 404: no /hook/***?key=*** for Bearer ***`,
  })
})

test('the error of a refusal without a text ends with its status', async () => {
  receiver.answer = () => [500, '']
  await expect(send({ http_handler_config: { path: receiver.origin } })).rejects.toThrow(/status 500$/)
})

test('a receiver that does not answer runs into the timeout', async () => {
  receiver.answer = () => undefined
  await expect(send({ http_handler_config: { path: receiver.origin, timeout: '50ms' } })).rejects.toThrow(
    'no response within 50ms',
  )
})

test('a program gets the body and the ID, and is killed when the watch stops', async () => {
  const script =
    'console.log(process.env.PROCONSUL_MESSAGE_ID, JSON.parse(fs.readFileSync(0)).Count); process.exit(3)'
  await expect(send({ args: [process.execPath, '-e', script] })).rejects.toThrow('exit status 3: id-1 1')
  const stopping = new AbortController()
  const sending = send({ args: ['sleep', '600'] }, undefined, stopping)
  stopping.abort()
  await expect(sending).rejects.toThrow('it was killed')
})
