import { expect, test } from 'vitest'
import { jsonReply } from '../../src/api/replies.ts'
import { codeOf } from '../../src/base/error-code.ts'
import { fixedPort, openPort, type PortRule } from '../../src/domain/namespace.ts'
import { selectNamespace } from '../../src/namespaces/api/select.ts'
import type { ApiRequest } from '../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../src/ports/route.ts'
import { requestOf } from './request.ts'

const naming: PortRule = { kind: 'naming', namespace: 'default', isTrial: false }
const next = async ({ namespace }: ApiRequest) => jsonReply(namespace)

async function send(rule: PortRule, request: ClassifiedRequest) {
  const seen = { isReported: false, isCacheable: true }
  const reply = await selectNamespace(
    {
      rule,
      onRefusal: () => (seen.isReported = true),
      handle: (_, each) => next(each),
      mayExist: async () => true,
    },
    next,
  )({ ...request, lease: { end: () => (seen.isCacheable = false) } as never })
  const outcome = codeOf(reply)?.replace('namespace.', '') ?? JSON.parse(reply.body.toString())
  return { ...seen, outcome, only: reply.headers['X-Proconsul-Only-Namespace'] }
}

const inDefault = { KV: { Namespace: 'default' } }

test.each<[line: string, listener: string, fixed: string, naming: string, body?: object]>([
  ['GET /v1/kv/a', 'dev', 'dev', 'required'],
  ['GET /v1/kv/a?ns=', 'dev', 'dev', 'required'],
  ['GET /ns/dev/v1/kv/a', 'dev', 'dev', 'dev'],
  ['PUT /v1/kv/a?ns=prod', 'not-served', 'not-served', 'prod'],
  ['PUT /v1/kv/a?ns=default', 'not-served', 'not-served', 'default'],
  ['GET /v1/newer-route', 'dev', 'dev', 'required'],
  ['PUT /v1/agent/service/register', 'not-served', 'not-served', 'prod', { Namespace: 'prod' }],
  ['PUT /v1/agent/service/register', 'dev', 'dev', 'required', { Meta: { namespace: 'prod' } }],
  ['PUT /v1/txn', 'not-served', 'not-served', 'default', [inDefault, inDefault]],
  ['PUT /v1/txn', 'conflict', 'conflict', 'required', [inDefault, { KV: {} }]],
  ['PUT /v1/event/fire/a', 'unsupported', 'unsupported', 'required'],
  ['PUT /v1/event/fire/a?ns=default', 'not-served', 'not-served', 'default'],
  ['GET /v1/agent/metrics?ns=prod', 'default', 'default', 'default'],
  ['GET /v1/snapshot', 'default', 'default', 'default'],
  ['POST /v1/acl/login', 'default', 'default', 'default'],
  ['PUT /v1/acl/policy', 'not-served', 'default', 'default'],
  ['PUT /v1/agent/leave', 'not-served', 'default', 'default'],
  ['PUT /v1/snapshot', 'not-served', 'required', 'required'],
  ['PUT /v1/snapshot?ns=default', 'not-served', 'default', 'default'],
  ['DELETE /v1/namespace/prod?ns=dev', 'not-served', 'required', 'required'],
  ['DELETE /ns/default/v1/namespace/prod', 'not-served', 'default', 'default'],
  ['PUT /v1/agent/maintenance', 'not-served', 'default', 'required'],
  ['PUT /v1/agent/maintenance?ns=default', 'not-served', 'default', 'default'],
])("%s gives %s at dev's listener, %s at its strict port, and %s at a naming port", async (...row) => {
  const [line, atListener, atFixed, atNaming, body] = row
  const request = requestOf(line, body)
  // The trial of the ordinary ports does not weaken a listener.
  const viaListener = await send({ ...naming, isTrial: true }, { ...request, listener: fixedPort('dev') })
  expect(viaListener).toMatchObject({ outcome: atListener, only: 'dev' })
  for (const [rule, outcome, only] of [
    [fixedPort('dev'), atFixed, 'dev'],
    [naming, atNaming, undefined],
  ] as const) {
    const isReported = outcome === 'required' || outcome === 'not-served'
    const unguarded = await send(openPort(rule.namespace), request)
    expect(await send(rule, request)).toMatchObject({ outcome, only, isReported })
    expect(await send({ ...rule, isTrial: true }, request)).toEqual({
      ...unguarded,
      isReported,
      isCacheable: !isReported,
    })
    expect(await send(rule, { ...request, isForProgram: true })).toEqual(unguarded)
  }
})
