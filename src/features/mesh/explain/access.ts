/** Which intention decides about a call, or which default. */
import { decideRequest, decidingIntention } from '../intentions/decision.ts'
import { wildcard, type DefaultPolicy, type Intention } from '../intentions/intention.ts'
import { about, type AgentFacts, type Fact, type Finding, type Request, type TargetFacts } from './facts.ts'
import { shellWord } from './words.ts'

const say = about('intention')

export interface Call {
  readonly source: string
  /** The service of the target, which after a redirect is not the one that was called. */
  readonly destination: string
  readonly request: Request | undefined
  readonly agent: Fact<AgentFacts>
}

export interface Access {
  readonly finding: Finding
  /** Only Envoy can apply the intention. */
  readonly hasPermissions: boolean
  /** The default decides, which each agent may set. */
  readonly isByDefault: boolean
}

export function explainAccess(call: Call, intentions: TargetFacts['intentions']): Access {
  const plain = { hasPermissions: false, isByDefault: false }
  if ('problem' in intentions)
    return {
      ...plain,
      finding: say('unknown', `the intentions of ${call.destination}: ${intentions.problem}`),
    }
  const { list, policy } = intentions.value
  const intention = decidingIntention(call, list)
  if (!intention) {
    const finding = byDefault(`none matches ${call.source} => ${call.destination}`, call, policy)
    const remedy = finding.status === 'failed' ? allowing(call, list) : undefined
    return { ...plain, isByDefault: true, finding: { ...finding, remedy } }
  }
  if (intention.permissions.length > 0)
    return { hasPermissions: true, ...byPermissions(call, intention, policy) }
  const finding =
    intention.action === 'allow'
      ? say('ok', `${nameOf(intention)} allows it`)
      : say('failed', `${nameOf(intention)} denies it`, allowing(call, list))
  return { ...plain, finding }
}

const nameOf = ({ sourceName, destinationName }: Intention): string => `${sourceName} => ${destinationName}`

/** Envoy resolves and decodes these in ways that depend on the `mesh` entry and on the permission. */
const hasSeveralReadings = (requested: string): boolean => /\/\/|[%;\\]|\/\.\.?(?:\/|$)/.test(requested)

function byPermissions(
  call: Call,
  intention: Intention,
  policy: DefaultPolicy | undefined,
): Omit<Access, 'hasPermissions'> {
  const { request } = call
  const name = nameOf(intention)
  const decided = (finding: Finding) => ({ finding, isByDefault: false })
  if (!request)
    return decided(say('unknown', `${name} decides for each HTTP request`, 'give -method, -path and -header'))
  const hasPaths = intention.permissions.some(
    ({ http }) => http && (http.pathExact || http.pathPrefix || http.pathRegex),
  )
  if (hasPaths && hasSeveralReadings(request.path))
    return decided(
      say(
        'unknown',
        `${name} has rules for paths, and ${request.path} has several readings`,
        'give a plain path',
      ),
    )
  const { permission, isAllowed } = decideRequest({ ...call, ...request }, [intention], policy ?? 'deny')
  const what = `${request.method} ${request.path}`
  const remedy = `change the Permissions in the entry service-intentions/${intention.destinationName}`
  if (!permission) {
    const finding = byDefault(`no permission of ${name} matches ${what}`, call, policy)
    return { finding: finding.status === 'failed' ? { ...finding, remedy } : finding, isByDefault: true }
  }
  const which = `permission ${intention.permissions.indexOf(permission) + 1} of ${name}`
  return decided(
    isAllowed ? say('ok', `${which} allows ${what}`) : say('failed', `${which} denies ${what}`, remedy),
  )
}

function byDefault(reason: string, { agent }: Call, policy: DefaultPolicy | undefined): Finding {
  if (!policy) return say('unknown', `${reason}, and this agent does not state its default`)
  const message = `${reason}, so the default ${policy === 'allow' ? 'allows' : 'denies'} it (${originOf(agent, policy)})`
  return say(policy === 'allow' ? 'ok' : 'failed', message)
}

function originOf(agent: Fact<AgentFacts>, policy: DefaultPolicy): string {
  if ('problem' in agent) return "its origin is unknown without this agent's configuration"
  const { policySetting, isServer } = agent.value
  if (policySetting) return `${policySetting} of this agent`
  if (policy === 'deny') return 'default_intention_policy or acl.default_policy of the servers'
  return isServer ? 'default_intention_policy is not set' : 'neither this agent nor the servers deny'
}

/** `intention create` adds no source to an entry that was written as a whole. */
function allowing({ source, destination }: Call, list: readonly Intention[]): string {
  const own = list.filter(({ destinationName }) => destinationName !== wildcard)
  const exists = own.some(({ sourceName }) => sourceName === source)
  if (exists || own.every(({ id }) => id !== ''))
    return `proconsul intention create ${exists ? '-replace ' : ''}-allow ${shellWord(source)} ${shellWord(destination)}`
  return `add { Name = ${JSON.stringify(source)}, Action = "allow" } to the Sources of the entry service-intentions/${destination}`
}
