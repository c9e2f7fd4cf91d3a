/** Roles: policies that several tokens share. They are written in the primary datacenter. */
import { readRoleBody } from '../json/bodies.ts'
import { roleJson } from '../json/records.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { failure } from '../../../base/failure.ts'
import type { RoleRecord } from '../../../state/access.ts'
import type { Query } from '../../../state/reader.ts'
import { deletes, inPrimary, missing, orNotFound, refusal, save, type AclContext } from './context.ts'
import { checkedGrants } from './grants.ts'
import { keepingManager } from './last-manager.ts'
import { nameOf, withNames } from './names.ts'
import { warningsForRole } from './displacement-warnings.ts'
import { withWarnings } from '../../../api/replies.ts'
import type { Call } from '../../../api/call.ts'
import { read } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'

export function listRoles(context: AclContext, call: Call): Promise<ApiReply> {
  const { access } = context.registry.state
  const policy = call.query.first('policy')?.toLowerCase() ?? ''
  return read(context, call, {
    query: withNames(access.all('roles'), access),
    form: policy,
    visible: visibleToAll,
    encode: (roles) =>
      encodeRows(policy === '' ? roles : roles.filter(({ policies }) => policies.includes(policy)), (role) =>
        JSON.stringify(roleJson(role, nameOf(access))),
      ),
  })
}

export function readRoleById(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('role ID')
  return readOne(context, call, context.registry.state.access.one('roles', call.rest))
}

export function readRoleByName(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('role Name')
  return readOne(context, call, context.registry.state.access.named('roles', call.rest))
}

async function readOne(
  context: AclContext,
  call: Call,
  query: Query<RoleRecord | undefined>,
): Promise<ApiReply> {
  const { access } = context.registry.state
  const reply = await read(context, call, {
    query: withNames(query, access),
    form: '',
    visible: visibleToAll,
    encode: (role) => role && encodeJson(roleJson(role, nameOf(access))),
  })
  return orNotFound(reply, 'role')
}

export const writeRole = inPrimary(async (context, { request, rest }) => {
  const { registry } = context
  const { access } = registry.state
  const body = readRoleBody(request.body)
  const path = request.route.pattern.endsWith('/') ? rest : ''
  if (body.ID !== '' && body.ID !== path) {
    throw failure('api.bad-request', { reason: 'Role ID in URL and payload do not match' })
  }
  const { Name: name, Description: description } = body
  if (name === '') throw refusal('Invalid Role: no Name is set')
  if (!/^[\w-]{1,256}$/.test(name)) {
    throw refusal("Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
  }
  const existing = path === '' ? undefined : access.one('roles', path).run().value
  if (path !== '' && !existing) throw refusal(`cannot find role ${path}`)
  const grants = checkedGrants(body, { noun: 'role', isLocal: false }, access)
  const id = existing?.id ?? registry.newId()
  const hash = registry.hashOf(JSON.stringify([name, description, grants]))
  const data = { id, name, description, ...grants, hash }
  const write = (): Promise<ApiReply> =>
    save(context, request, { kind: 'roles', id, data, existing }, (role) => roleJson(role, nameOf(access)))
  const reply = await (existing
    ? keepingManager(context, request, { kind: 'roles', id, data }, write)
    : write())
  return withWarnings(reply, await warningsForRole(context, data))
})

export const deleteRole = inPrimary((context, call) =>
  keepingManager(context, call.request, { kind: 'roles', id: call.rest }, async () =>
    deletes('roles', { noun: 'role', id: 'role ID' })(context, call),
  ),
)
