import { CliError } from '../../cli-error.ts'
import { templatedPolicies } from './grants.ts'
import { recordCommand } from './record-command.ts'
import { policyText } from './text.ts'

export const templatedPolicyList = recordCommand({
  purpose: 'Lists the templated policies, which contain rules for common use cases.',
  usage: '[flags]',
  examples: [['With their rules, for scripts', '-format=json']],
  flags: {},
  errorPrefix: 'Failed to retrieve the templated policies list',
  find: ({ api }) => api.call('GET /v1/acl/templated-policies'),
  text: (found) =>
    Object.values(found)
      .map(({ TemplateName }) => `${TemplateName}\n`)
      .toSorted()
      .join(''),
})

/** What the variable of a template is, and an example of it. */
const variables: Readonly<Record<string, readonly [meaning: string, example: string]>> = {
  'builtin/service': ['The name of the service', 'api'],
  'builtin/node': ['The node name', 'node-1'],
  'builtin/api-gateway': ['The api gateway service name', 'api-gateway'],
}

export const templatedPolicyRead = recordCommand({
  purpose: 'Describes a templated policy.',
  usage: '-name=NAME',
  examples: [['With its rules', '-name=builtin/service -meta']],
  flags: { name: { kind: 'text', value: 'NAME', help: 'Name of the templated policy' } },
  errorPrefix: 'Error reading templated policy',
  async find({ flags, api }) {
    if (!flags.name) throw new CliError('Must specify the -name parameter')
    return api.call('GET /v1/acl/templated-policy/name/{name}', { path: { name: { encoded: flags.name } } })
  },
  text({ TemplateName: name, Description, Schema, Template }, withMeta) {
    const [meaning, example] = variables[name] ?? []
    const lines = [
      `Name:            ${name}`,
      `Description:     ${Description}`,
      meaning === undefined
        ? 'Input variables: None'
        : `Input variables:\n\tName: String - Required - ${meaning}.`,
      'Example usage:',
      `\tconsul acl token create -templated-policy ${name}${example === undefined ? '' : ` -var name:${example}`}`,
      ...(withMeta && Schema !== '' ? [`Schema:\n${Schema}\n`] : []),
      ...(withMeta ? [`Raw Template:\n${Template}`] : []),
    ]
    return lines.map((line) => `${line}\n`).join('')
  },
})

export const templatedPolicyPreview = recordCommand({
  purpose: 'Prints the rules of a templated policy for the given variables.',
  usage: '-name=NAME [-var=NAME:VALUE]',
  examples: [['For a service', '-name=builtin/service -var=name:api']],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the templated policy' },
    var: { kind: 'list', value: 'NAME:VALUE', help: 'Variable of the templated policy' },
    file: { kind: 'text', value: 'FILE', help: 'File with the name and the variables, in HCL or JSON' },
  },
  errorPrefix: 'Failed to generate the templated policy preview',
  async find({ flags, api }) {
    const found = templatedPolicies({ ...flags, variables: flags.var })
    if (!found) throw new CliError('Cannot preview a templated policy without specifying -name or -file')
    const [policy, ...more] = found
    if (!policy || more.length > 0)
      throw new CliError('Can only preview a single templated policy at a time.')
    return api.call('POST /v1/acl/templated-policy/preview/{name}', {
      path: { name: { encoded: policy.TemplateName } },
      body: policy.TemplateVariables ?? {},
    })
  },
  text: policyText,
})
