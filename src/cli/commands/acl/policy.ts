import type { Policy, PolicyInput, PolicySummary } from '../../../../sdk/src/gen/api.ts'
import type { FlagTable } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { callAndWarn } from '../../warnings.ts'
import { readText } from '../kv-put.ts'
import { recordCommand } from './record-command.ts'
import { policiesText, policyText } from './text.ts'
import { deleteCommand, listCommand, readRecord, readCommand, type RecordKind } from './crud-commands.ts'

const policy: RecordKind<Policy, PolicySummary> = {
  noun: 'policy',
  plural: 'policies',
  ids: 'policy',
  byId: (api, id) => api.call('GET /v1/acl/policy/{id}', { path: { id } }),
  byName: (api, name) => api.call('GET /v1/acl/policy/name/{name}', { path: { name } }),
  list: (api) => api.call('GET /v1/acl/policies'),
  remove: (api, id) => api.send('DELETE /v1/acl/policy/{id}', { path: { id } }),
  deletes: 'Tokens and roles that use it lose its permissions.',
  text: policyText,
  listText: policiesText,
}

const content = {
  description: { kind: 'text', value: 'TEXT', help: 'Description of the policy' },
  rules: {
    kind: 'text',
    value: 'RULES',
    help: 'Rules in HCL or JSON; @FILE reads a file, - reads standard input',
  },
  'valid-datacenter': {
    kind: 'list',
    value: 'NAME',
    help: 'Datacenter in which the policy applies (default: all); can be repeated',
  },
} as const satisfies FlagTable

/** A step of a pipeline that fails leaves an empty file, and an update with it would erase every rule, including each deny. */
async function readRules(source: string | undefined, cli: CliEnvironment): Promise<string> {
  const rules = await readText(source, cli)
  if (rules.trim() !== '' || !(source === '-' || source?.startsWith('@'))) return rules
  const name = source === '-' ? 'the input' : source.slice(1)
  throw new CliError(`Cannot read rules: ${name} is empty; for a policy without rules, pass -rules=''`)
}

export const policyCreate = recordCommand({
  purpose: 'Creates a policy.',
  usage: '-name=NAME [flags]',
  examples: [
    ['With rules from a file', '-name=shop -rules=@shop.hcl'],
    ['With the rules on the command line', `-name=metrics -rules='agent_prefix "" { policy = "read" }'`],
  ],
  flags: { name: { kind: 'text', value: 'NAME', help: 'Name of the new policy' }, ...content },
  errorPrefix: 'Failed to create new policy',
  async find({ flags, api, cli }) {
    if (!flags.name) throw new CliError("Missing required '-name' flag")
    const body = {
      Name: flags.name,
      Description: flags.description ?? '',
      Datacenters: flags['valid-datacenter'],
      Rules: await readRules(flags.rules, cli),
    }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/policy', { body })
  },
  text: policyText,
})

export const policyUpdate = recordCommand({
  purpose: 'Changes a policy. Omitted fields keep their values.',
  usage: '-id=ID [flags]',
  examples: [
    ['Rename it', '-id=b6b85 -name=shop-2'],
    ['Replace its rules', '-name=shop -rules=@shop.hcl'],
  ],
  flags: {
    id: { kind: 'text', value: 'ID', help: 'ID of the policy, or a unique prefix' },
    name: { kind: 'text', value: 'NAME', help: 'Name of the policy, or its new name with -id' },
    ...content,
    'no-merge': { kind: 'boolean', help: 'Clear omitted fields' },
  },
  errorPrefix: 'Error updating policy',
  async find({ flags, api, cli }) {
    const before = await readRecord(policy, api, flags)
    const { Name, Description, Datacenters, Rules }: Partial<Policy> = flags['no-merge'] ? {} : before
    const body = {
      ID: before.ID,
      Name: flags.name ?? Name,
      Description: flags.description ?? Description,
      Datacenters: flags['valid-datacenter'] ?? Datacenters,
      Rules: flags.rules === undefined ? Rules : await readRules(flags.rules, cli),
    }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/policy/{id}', {
      path: { id: before.ID },
      body: body as PolicyInput,
    })
  },
  text: policyText,
})

export const policyRead = readCommand(policy)
export const policyList = listCommand(policy)
export const policyDelete = deleteCommand(policy)
