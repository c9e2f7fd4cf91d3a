/** Determines which intention, or which default policy, applies to a call. */
import { decideRequest, decidingIntention } from '../intentions/decision.ts'
import { isHiddenByGrpc } from '../entries/hidden-headers.ts'
import { unappliedGuard } from '../entries/unapplied.ts'
import { wildcard, type DefaultPolicy, type Intention } from '../intentions/intention.ts'
import { unstatedHeader } from './branches.ts'
import {
  about,
  valueOf,
  type AgentFacts,
  type Fact,
  type Finding,
  type Instance,
  type Request,
  type TargetFacts,
} from './facts.ts'
import type { Program } from '../xds/status/running.ts'
import { shellWord } from './words.ts'

const say = about('intention')

export interface Call {
  readonly source: string
  /** The target's service, which differs from the called service after a redirect. */
  readonly destination: string
  readonly request: Request | undefined
}

/** What enforces the intentions. */
export interface Guard {
  readonly program: Program
  /** Why the guard sees only connections, and the remedy. Undefined if it sees requests. */
  readonly l4Only: { readonly reason: string; readonly remedy: string } | undefined
  readonly fallback: Fallback
}

/** The default policy of the receiver's agent, and its origin. Without a policy, the reason why it is unknown. */
export interface Fallback {
  readonly policy: DefaultPolicy | undefined
  readonly origin: string
  /** The receiver's agent may have its own default. */
  readonly isAssumed?: boolean
}

export function explainAccess(call: Call, guard: Guard, intentions: TargetFacts['intentions']): Finding {
  if ('problem' in intentions)
    return say('unknown', `the intentions of ${call.destination}: ${intentions.problem}`)
  const { list } = intentions.value
  const intention = decidingIntention(call, list)
  if (!intention)
    return byDefault(
      `none matches ${call.source} => ${call.destination}`,
      guard.fallback,
      allowing(call, list),
    )
  if (intention.permissions.length > 0) return byPermissions(call, guard, intention)
  return intention.action === 'allow'
    ? say('ok', `${nameOf(intention)} allows it`)
    : say('failed', `${nameOf(intention)} denies it`, allowing(call, list))
}

/** Only our agents report on their hosts. Any other may be Consul's, where the extension decides. */
export function explainExtensions({ id, kind, proxy, isLocal, report }: Instance): Finding[] {
  const guard = unappliedGuard(kind, proxy)
  if (guard === undefined) return []
  if (!isLocal && !report) return [say('unknown', `${id} has ${guard}, which may reject the call`)]
  const remedy = 'remove it from the defaults or the registration'
  return [say('failed', `${id} refuses all calls, because it cannot apply ${guard}`, remedy)]
}

const nameOf = ({ sourceName, destinationName }: Intention): string => `${sourceName} => ${destinationName}`

/** Envoy resolves and decodes these in ways that depend on the `mesh` entry and on the permission. */
const hasSeveralReadings = (requested: string): boolean => /\/\/|[%;\\]|\/\.\.?(?:\/|$)/.test(requested)

function byPermissions(call: Call, { program, l4Only, fallback }: Guard, intention: Intention): Finding {
  const { request } = call
  const name = nameOf(intention)
  if (l4Only)
    return say(
      'failed',
      `${name} has Permissions, which deny all calls where ${l4Only.reason}`,
      l4Only.remedy,
    )
  if (!request)
    return say('unknown', `${name} is evaluated per HTTP request`, 'specify -method, -path and -header')
  const matches = intention.permissions.flatMap(({ http }) => http ?? [])
  if (
    matches.some((http) => http.pathExact || http.pathPrefix || http.pathRegex) &&
    hasSeveralReadings(request.path)
  )
    return say(
      'unknown',
      `${name} has rules for paths, and ${request.path} is ambiguous`,
      'specify a plain path',
    )
  const headers = matches.flatMap(({ header }) => header.map((each) => each.name))
  const hidden = program === 'grpc' && headers.find(isHiddenByGrpc)
  if (hidden)
    return say('unknown', `${name} matches on the header ${hidden}, which a gRPC server hides from it`)
  const unstated = unstatedHeader(headers, request)
  if (unstated)
    return say(
      'unknown',
      `${name} matches on the header ${unstated}, which is added in transit`,
      'specify it with -header',
    )
  const { permission, isAllowed } = decideRequest(
    { ...call, ...request },
    [intention],
    fallback.policy ?? 'deny',
  )
  const what = `${request.method} ${request.path}`
  const remedy = `change the Permissions in the entry service-intentions/${intention.destinationName}`
  if (!permission) return byDefault(`no permission of ${name} matches ${what}`, fallback, remedy)
  const which = `permission ${intention.permissions.indexOf(permission) + 1} of ${name}`
  return isAllowed ? say('ok', `${which} allows ${what}`) : say('failed', `${which} denies ${what}`, remedy)
}

function byDefault(reason: string, { policy, origin, isAssumed }: Fallback, remedy: string): Finding {
  if (!policy) return say('unknown', `${reason}, and ${origin}`)
  if (policy === 'deny') return say('failed', `${reason}, so the default denies it (${origin})`, remedy)
  const unless = isAssumed ? ", unless the destination host's agent has its own default" : ''
  return say(isAssumed ? 'unchecked' : 'ok', `${reason}, so the default allows it (${origin})${unless}`)
}

/** `stated` is the default that this agent reports, which is its own setting if it has one. */
export function fallbackAt(
  { isLocal, node, report }: Pick<Instance, 'isLocal' | 'node' | 'report'>,
  stated: DefaultPolicy | undefined,
  agent: Fact<AgentFacts>,
): Fallback {
  if (report?.ownPolicy) return { policy: report.ownPolicy, origin: `a setting of the agent on ${node}` }
  if (!stated) return { policy: undefined, origin: 'this agent does not report its default' }
  const own = valueOf(agent)
  if (report && own?.policySetting && !own.isServer)
    return {
      policy: undefined,
      origin: `${node} uses the servers' default, which is hidden by this agent's own default`,
    }
  return { policy: stated, origin: originOf(agent, stated), isAssumed: !isLocal && !report }
}

function originOf(agent: Fact<AgentFacts>, policy: DefaultPolicy): string {
  if ('problem' in agent) return "its origin is unknown without this agent's configuration"
  const { policySetting, isServer } = agent.value
  if (policySetting) return `${policySetting} of this agent`
  if (policy === 'deny') return 'default_intention_policy or acl.default_policy of the servers'
  return isServer ? 'default_intention_policy is not set' : 'neither this agent nor the servers deny'
}

/** `intention create` cannot add a source to an entry that was written as a whole. */
function allowing({ source, destination }: Call, list: readonly Intention[]): string {
  const own = list.filter(({ destinationName }) => destinationName !== wildcard)
  const exists = own.some(({ sourceName }) => sourceName === source)
  if (exists || own.every(({ id }) => id !== ''))
    return `proconsul intention create ${exists ? '-replace ' : ''}-allow ${shellWord(source)} ${shellWord(destination)}`
  return `add { Name = ${JSON.stringify(source)}, Action = "allow" } to the Sources of the entry service-intentions/${destination}`
}
