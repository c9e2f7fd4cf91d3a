import type { BindingRule, BindingRuleInput } from '../../../../sdk/src/gen/api.ts'
import type { FlagTable } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'
import { recordCommand } from './record-command.ts'
import type { Variables } from './records.ts'
import { bindingRulesText, bindingRuleText } from './text.ts'
import { deleteCommand, readRecord, readCommand, type RecordKind } from './crud-commands.ts'

const bindingRule: RecordKind<BindingRule> = {
  noun: 'binding rule',
  plural: 'binding rules',
  ids: 'rule',
  byId: (api, id) => api.call('GET /v1/acl/binding-rule/{id}', { path: { id } }),
  list: (api) => api.call('GET /v1/acl/binding-rules'),
  remove: (api, id) => api.send('DELETE /v1/acl/binding-rule/{id}', { path: { id } }),
  deletes: 'Tokens that were already issued are not affected.',
  text: bindingRuleText,
  listText: bindingRulesText,
}

const content = {
  description: { kind: 'text', value: 'TEXT', help: 'Description of the rule' },
  selector: {
    kind: 'text',
    value: 'EXPRESSION',
    help: `Logins that the rule applies to, e.g. 'serviceaccount.namespace==shop' (default: all)`,
  },
  'bind-type': {
    kind: 'text',
    value: 'TYPE',
    help: 'What to grant: service, node, role, policy or templated-policy (default service)',
  },
  'bind-name': { kind: 'text', value: 'NAME', help: 'Name of what to grant, e.g. ${serviceaccount.name}' },
  'bind-vars': { kind: 'list', value: 'NAME=VALUE', help: 'Variables of the templated policy' },
} as const satisfies FlagTable

export const bindingRuleCreate = recordCommand({
  purpose: 'Creates a binding rule, which grants permissions to tokens created by a login.',
  usage: '-method=NAME -bind-name=NAME [flags]',
  examples: [
    [
      'Pods may register the service that their account is named after',
      `-method=k8s -bind-name='\${serviceaccount.name}'`,
    ],
  ],
  flags: {
    method: { kind: 'text', value: 'NAME', help: 'Auth method that the rule applies to' },
    ...content,
  },
  errorPrefix: 'Failed to create new binding rule',
  async find({ flags, api }) {
    const { method, 'bind-name': name, 'bind-type': type = 'service' } = flags
    if (!method) throw new CliError("Missing required '-method' flag")
    if (!name) throw new CliError("Missing required '-bind-name' flag")
    const body = {
      Description: flags.description ?? '',
      AuthMethod: method,
      Selector: flags.selector ?? '',
      BindType: type,
      BindName: name,
      BindVars: variablesOf(flags['bind-vars'], type),
    }
    return api.call('PUT /v1/acl/binding-rule', { body })
  },
  text: bindingRuleText,
})

export const bindingRuleUpdate = recordCommand({
  purpose: 'Changes a binding rule. Omitted fields keep their values.',
  usage: '-id=ID [flags]',
  examples: [['Apply it to everyone who logs in', `-id=6e1f -selector=''`]],
  flags: {
    id: { kind: 'text', value: 'ID', help: 'ID of the binding rule, or a unique prefix' },
    ...content,
    'no-merge': { kind: 'boolean', help: 'Clear omitted fields' },
  },
  errorPrefix: 'Error updating binding rule',
  async find({ flags, api }) {
    const before = await readRecord(bindingRule, api, flags)
    const kept: Partial<BindingRule> = flags['no-merge'] ? {} : before
    const type = flags['bind-type'] ?? kept.BindType ?? 'service'
    const body = {
      ID: before.ID,
      AuthMethod: before.AuthMethod,
      Description: flags.description ?? kept.Description,
      Selector: flags.selector ?? kept.Selector,
      BindType: type,
      BindName: flags['bind-name'] ?? kept.BindName,
      BindVars:
        variablesOf(flags['bind-vars'], type) ?? (type === 'templated-policy' ? kept.BindVars : undefined),
    }
    return api.call('PUT /v1/acl/binding-rule/{id}', {
      path: { id: before.ID },
      body: body as BindingRuleInput,
    })
  },
  text: bindingRuleText,
})

function variablesOf(typed: readonly string[] | undefined, type: string): Variables | undefined {
  if (!typed || typed.length === 0) return undefined
  if (type !== 'templated-policy') {
    throw new CliError('Cannot specify -bind-vars when -bind-type is not templated-policy')
  }
  const [, name] = /^name=(.*)$/is.exec(typed.at(-1) ?? '') ?? []
  if (typed.length === 1 && name !== undefined) return { Name: name }
  throw new CliError(`-bind-vars=${typed.join(' ')}: expected one variable such as Name=web`)
}

export const bindingRuleRead = readCommand(bindingRule)
export const bindingRuleDelete = deleteCommand(bindingRule)

export const bindingRuleList = recordCommand({
  purpose: 'Lists binding rules.',
  usage: '[flags]',
  examples: [['Those of one auth method', '-method=k8s']],
  flags: { method: { kind: 'text', value: 'NAME', help: 'Only rules of this auth method' } },
  errorPrefix: 'Failed to retrieve the binding rule list',
  find: ({ flags, api }) => api.call('GET /v1/acl/binding-rules', { query: { authmethod: flags.method } }),
  text: bindingRulesText,
})
