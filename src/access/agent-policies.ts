/** The policies of a secured cluster's agents, as they are before an operator edits them. */
import { hostsPolicyId, serversPolicyId, type BuiltInPolicy } from './built-in.ts'
import { policyTemplate } from './templates.ts'

export const agentPolicies: readonly BuiltInPolicy[] = [
  {
    id: hostsPolicyId,
    name: 'hosts',
    description: 'What every agent may do, besides writing its own node',
    rules: policyTemplate('builtin/dns')?.template ?? '',
  },
  {
    id: serversPolicyId,
    name: 'servers',
    description: 'Lets the servers write their nodes',
    rules: 'node_prefix "" {\n  policy = "write"\n}\n',
  },
]
