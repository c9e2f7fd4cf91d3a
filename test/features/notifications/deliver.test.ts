/** What receivers get, and what counts as delivered. */
import { createHmac } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { deliver } from '../../../src/features/notifications/deliver.ts'
import { changeOf, type Change, type Failure } from '../../../src/features/notifications/records.ts'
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

function send(fields: object, changes = [failure()], signal = new AbortController().signal): Promise<void> {
  const http = { path: `${receiver.origin}/hook/path-secret?access_token=query-secret` }
  const watch = readHealthWatch('args' in fields ? { ...fields } : { http_handler_config: http, ...fields })
  const message = {
    watch: 'ops',
    sequence: 1,
    id: 'id-1',
    event: 'failure',
    time: nowMs / 1_000,
    changes,
  } as const
  return deliver(watch, message, { datacenter: 'dc1', nowMs, index: 7, signal })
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
    'shop-1 on host-1: check "HTTP" is critical: "}\\ &lt;!channel&gt; &lt;at user_id="all"&gt;&lt;/at&gt; @\u200ball [a]\u200b(b) &amp; {{ID}} \ufffd',
  ])
})

test.each(['feishu', 'dingtalk'])('only the template itself can mention people in %s', async (format) => {
  receiver.answer = () => [200, '{"code":0,"errcode":0}']
  const template = '{"text": "<at>{{#Checks}}{{CheckName}}{{Output}}{{/Checks}}"}'
  await send({ format, template }, [failure({ output: hostile, checkName: hostile })])
  expect(receiver.bodies<{ text: string }>()[0]?.text.match(/<\S*?>|@all|\]\(/g)).toEqual(['<at>'])
})

test('a node is one line with its services, and a thousand long checks fit the 20 kB of a chat message', async () => {
  const ofNode = { checkId: 'serfHealth', checkName: 'Serf', isInherited: true }
  await send({}, [
    failure({ ...ofNode, serviceId: '', serviceName: '' }),
    failure(ofNode),
    failure({ ...ofNode, serviceName: 'db' }),
  ])
  expect(receiver.bodies()[0]).toMatchObject({
    Title: '[CRITICAL] dc1: node host-1, with 2 services',
    Text: 'host-1: check "Serf" is critical (services: shop, db): timeout',
  })
  receiver.answer = () => [200, '{"code":0}']
  await send(
    { format: 'feishu' },
    Array.from({ length: 1_000 }, () => failure({ checkName: '错'.repeat(900) })),
  )
  expect(receiver.requests[1]?.body).toContain('and 988 more')
  expect(Buffer.byteLength(receiver.requests[1]?.body ?? '')).toBeLessThan(20_000)
})

test.each([
  ['dingtalk', '{"errcode":310000,"errmsg":"sign not match"}'],
  ['feishu', '{"code":19021,"msg":"sign match fail"}'],
  ['feishu', '<html>proxy</html>'],
])('%s has not accepted a message if it answers 200 with %s', async (format, answer) => {
  receiver.answer = () => [200, answer]
  await expect(send({ format })).rejects.toThrow(`the receiver did not accept the message: ${answer}`)
})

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
  await expect(sending).rejects.toThrow(
    new Error(`${receiver.origin} returned status 404: no /hook/***?key=*** for Bearer ***`),
  )
})

test('the error of a refusal without a text ends with its status', async () => {
  receiver.answer = () => [500, '']
  await expect(send({ http_handler_config: { path: receiver.origin } })).rejects.toThrow(/status 500$/)
})

test('a receiver that does not answer runs into the timeout', async () => {
  receiver.answer = () => undefined
  await expect(send({ http_handler_config: { path: receiver.origin, timeout: '50ms' } })).rejects.toThrow(
    'no answer within 50ms',
  )
})

test('a program gets the body and the ID, and is killed when the watch stops', async () => {
  const script =
    'console.log(process.env.PROCONSUL_MESSAGE_ID, JSON.parse(fs.readFileSync(0)).Count); process.exit(3)'
  await expect(send({ args: [process.execPath, '-e', script] })).rejects.toThrow('exit status 3: id-1 1')
  const stopping = new AbortController()
  const sending = send({ args: ['sleep', '600'] }, undefined, stopping.signal)
  stopping.abort()
  await expect(sending).rejects.toThrow('it was killed')
})
