import type { Role, RoleInput } from '../../../../sdk/src/gen/api.ts'
import { CliError } from '../../cli-error.ts'
import { callAndWarn } from '../../warnings.ts'
import {
  changedTemplates,
  grantFlags,
  grantsOf,
  joinedGrants,
  templateChangeFlags,
  templatedPolicies,
  templateFlags,
} from './grants.ts'
import { wholeId } from './ids.ts'
import { recordCommand } from './record-command.ts'
import { rolesText, roleText } from './text.ts'
import { deleteCommand, listCommand, readCommand, type RecordKind } from './crud-commands.ts'

const role: RecordKind<Role> = {
  noun: 'role',
  plural: 'roles',
  ids: 'role',
  byId: (api, id) => api.call('GET /v1/acl/role/{id}', { path: { id } }),
  byName: (api, name) => api.call('GET /v1/acl/role/name/{name}', { path: { name } }),
  list: (api) => api.call('GET /v1/acl/roles'),
  remove: (api, id) => api.send('DELETE /v1/acl/role/{id}', { path: { id } }),
  deletes: 'Tokens that use it lose its permissions.',
  text: roleText,
  listText: rolesText,
}

const description = { kind: 'text', value: 'TEXT', help: 'Description of the role' } as const

export const roleCreate = recordCommand({
  purpose: 'Creates a role, which grants the same policies to several tokens.',
  usage: '-name=NAME [flags]',
  examples: [["For a team's applications", '-name=shop -policy-name=shop -service-identity=shop-api']],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the new role' },
    description,
    ...grantFlags,
    ...templateFlags,
  },
  errorPrefix: 'Failed to create new role',
  async find({ flags, api, cli }) {
    if (!flags.name) throw new CliError("Missing required '-name' flag")
    const templates = templatedPolicies({
      name: flags['templated-policy'],
      file: flags['templated-policy-file'],
      variables: flags.var,
    })
    const grants = await grantsOf(api, flags)
    if (!templates && Object.keys(grants).length === 0) {
      throw new CliError(
        'Cannot create a role without specifying -policy-name, -policy-id, -service-identity, -node-identity, ' +
          '-templated-policy-file or -templated-policy at least once',
      )
    }
    const body = { Name: flags.name, Description: flags.description, ...grants, TemplatedPolicies: templates }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/role', { body })
  },
  text: roleText,
})

export const roleUpdate = recordCommand({
  purpose: 'Changes a role. New policies and identities are added to the existing ones.',
  usage: '-id=ID [flags]',
  examples: [
    ['Add a policy', '-id=6e1f -policy-name=metrics'],
    ['Replace all its policies', '-id=6e1f -no-merge -name=shop -policy-name=metrics'],
  ],
  flags: {
    id: { kind: 'text', value: 'ID', help: 'ID of the role, or a unique prefix' },
    name: { kind: 'text', value: 'NAME', help: 'New name of the role' },
    description,
    ...grantFlags,
    ...templateChangeFlags,
    'no-merge': { kind: 'boolean', help: 'Clear omitted fields' },
  },
  errorPrefix: 'Error updating role',
  async find({ flags, api, cli }) {
    if (!flags.id) throw new CliError('Cannot update a role without specifying the -id parameter')
    const id = await wholeId(api, 'role', flags.id)
    const before = await api.call('GET /v1/acl/role/{id}', { path: { id } })
    const grants = await grantsOf(api, flags)
    const kept: Partial<Role> = flags['no-merge'] ? {} : before
    const body = {
      ID: id,
      Name: flags.name ?? kept.Name,
      Description: flags.description ?? kept.Description,
      ...joinedGrants(kept, grants),
      // Only tokens have roles, and the server refuses even an empty list.
      Roles: undefined,
      TemplatedPolicies: changedTemplates(kept.TemplatedPolicies, flags),
    }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/role/{id}', { path: { id }, body: body as RoleInput })
  },
  text: roleText,
})

export const roleRead = readCommand(role)
export const roleList = listCommand(role)
export const roleDelete = deleteCommand(role)
