/** Endpoints for binding rules, which determine the permissions of a token created by a login. */
import { badRequest } from '../../../base/failure.ts'
import { readBindingRuleBody } from '../json/bodies.ts'
import { bindingRuleJson } from '../json/records.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import { uuidFault } from '../../../consul-json/uuid.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { BindingRuleData } from '../../../state/access.ts'
import { authMethodOf } from '../login/auth-methods.ts'
import { checkRule } from '../login/binding.ts'
import { deletes, missing, orNotFound, refusal, save, type AclContext } from './context.ts'
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'

export function listBindingRules(context: RegistryContext, call: Call): Promise<ApiReply> {
  const method = call.query.first('authmethod')?.toLowerCase() ?? ''
  return read(context, call, {
    query: context.registry.state.access.all('bindingRules'),
    form: method,
    visible: visibleToAll,
    encode: (rules) =>
      encodeRows(
        method === '' ? rules : rules.filter(({ authMethod }) => authMethod.toLowerCase() === method),
        (rule) => JSON.stringify(bindingRuleJson(rule)),
      ),
  })
}

export async function readBindingRule(context: RegistryContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('binding rule ID')
  const reply = await read(context, call, {
    query: context.registry.state.access.one('bindingRules', call.rest),
    form: '',
    visible: visibleToAll,
    encode: (rule) => rule && encodeJson(bindingRuleJson(rule)),
  })
  return orNotFound(reply, 'binding rule')
}

const types = ['service', 'node', 'role', 'policy', 'templated-policy'] as const

export async function writeBindingRule(context: AclContext, { request, rest }: Call): Promise<ApiReply> {
  const { registry } = context
  const { access } = registry.state
  const body = readBindingRuleBody(request.body)
  const path = request.route.pattern.endsWith('/') ? rest : ''
  if (body.id !== '' && body.id !== path) throw badRequest('BindingRule ID in URL and payload do not match')
  if (path !== '' && uuidFault(path) !== undefined) throw refusal('Binding Rule ID invalid UUID')
  const existing = path === '' ? undefined : access.one('bindingRules', path).run().value
  if (path !== '' && !existing) throw refusal(`cannot find binding rule ${path}`)
  const methodName = body.authMethod || (existing?.authMethod ?? '')
  if (existing && existing.authMethod !== methodName) {
    throw refusal('the AuthMethod field of an Binding Rule is immutable')
  }
  if (methodName === '') throw refusal('Invalid Binding Rule: no AuthMethod is set')
  const method = access.one('authMethods', methodName).run().value
  if (!method) throw refusal(`cannot find auth method with name ${JSON.stringify(methodName)}`)
  const data: BindingRuleData = {
    id: existing?.id ?? registry.newId(),
    description: body.description,
    authMethod: method.name,
    selector: body.selector,
    bindType: typeOf(body.bindType),
    bindName: body.bindName,
    bindVariable: body.bindVariable,
  }
  checkRule(data, await authMethodOf(method, context), context)
  return save(
    context,
    request,
    { kind: 'bindingRules', id: data.id, data, existing, method },
    bindingRuleJson,
  )
}

function typeOf(text: string): BindingRuleData['bindType'] {
  if (text === '') throw refusal('Invalid Binding Rule: no BindType is set')
  const type = types.find((known) => known === text)
  if (type) return type
  throw refusal(`invalid Binding Rule: unknown BindType ${JSON.stringify(text)}; use ${types.join(', ')}`)
}

export const deleteBindingRule = deletes('bindingRules', { noun: 'binding rule', id: 'binding rule ID' })
