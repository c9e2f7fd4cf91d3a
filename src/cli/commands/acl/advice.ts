/** Commands that only Proconsul has: they show which rule decides, and what a token really needs. */
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { expectNoArguments, recordCommand } from './record-command.ts'
import { accessorId } from './token.ts'

interface Explanation {
  readonly Allow: boolean
  readonly Policy?: string
  readonly Rule?: string
  readonly Displaced?: string
}

export const explain = recordCommand({
  purpose: 'Prints which rule of a token allows or denies an access.',
  usage: '-resource=TYPE:NAME -access=ACCESS [flags]',
  examples: [
    ['For your own token', '-token=… -resource=key:shop/a -access=write'],
    ['For another token', '-accessor-id=4be56c77 -resource=service:web -access=write'],
    ['In a namespace other than default', '-namespace=dev -resource=key:shop/a'],
  ],
  flags: {
    resource: {
      kind: 'text',
      value: 'TYPE:NAME',
      help: 'Resource to check, e.g. key:shop/a, service:web, or operator',
    },
    access: { kind: 'text', value: 'ACCESS', help: 'read, list or write (default read)' },
    'accessor-id': {
      kind: 'text',
      value: 'ID',
      help: 'Token to check (default: the one that this command uses)',
    },
  },
  errorPrefix: 'Error explaining access',
  async find({ flags, api }) {
    const { resource, access = 'read' } = flags
    if (!resource) throw new CliError("Missing required '-resource' flag, e.g. -resource=key:shop/a")
    const [, type = resource, name = ''] = /^([^:]*):(.*)$/s.exec(resource) ?? []
    const accessor = flags['accessor-id'] ? await accessorId(api, flags) : undefined
    // The route is shared, so it takes the namespace only from the body.
    const accessQuery = {
      Resource: type,
      Segment: name,
      Access: access,
      AccessorID: accessor,
      Namespace: api.namespace,
    }
    const { json } = await api.sendTo<Explanation>({
      method: 'POST',
      path: '/v1/internal/acl/explain',
      query: {},
      body: accessQuery,
    })
    return { ...accessQuery, ...json() }
  },
  text({ Resource, Segment, Access, Namespace, Allow, Policy, Rule, Displaced }) {
    const what = `${Resource}:${Access}${Segment === '' ? '' : ` on ${JSON.stringify(Segment)}`}`
    const where = Namespace === undefined ? '' : ` in namespace ${JSON.stringify(Namespace)}`
    const verdict = `${what}${where} is ${Allow ? 'allowed' : 'denied'}`
    const note = Displaced && `\nNote: ${Displaced}`
    return Rule === undefined
      ? `${verdict} by the default policy${note ?? ': the token has no rule for it'}`
      : `${verdict} by this rule of the policy ${Policy}:\n  ${Rule}${note ?? ''}`
  },
})

export const suggest = agentCommand({
  purpose: 'Prints the smallest policy that allows everything a token was recently used for.',
  usage: '-accessor-id=ID',
  examples: [
    ['For one token', '-accessor-id=4be56c77 > shop.hcl'],
    ['For requests without a token', '-accessor-id=anonymous'],
  ],
  flags: { 'accessor-id': { kind: 'text', value: 'ID', help: 'The token' }, ...clusterFlags },
  errorPrefix: 'Error suggesting a policy',
  async run({ flags, args, api, cli }) {
    expectNoArguments({ args })
    const id = await accessorId(api, flags)
    const { json } = await api.sendTo<{ Rules: string; Incomplete?: boolean }>({
      method: 'GET',
      path: `/v1/internal/acl/suggest/${id}`,
      query: {},
    })
    const { Rules, Incomplete } = json()
    if (Incomplete)
      cli.printError(
        'Warning: names that you may not read are left out; use a token with acl:write to see all.',
      )
    if (Rules === '' && !Incomplete)
      cli.printError(
        'The token was not used since the servers started in trial mode: there is nothing to suggest.',
      )
    else cli.print(Rules)
  },
})
