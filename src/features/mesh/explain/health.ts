/** Which instances get calls, and why the others do not. */
import { isMaintenanceId, reservedFor } from '../../../domain/check-ids.ts'
import { candidateOf, trafficWeights, worstStatus, type Candidate } from '../../../domain/traffic.ts'
import type { Check, Instance } from './facts.ts'
import { oneLine, instanceLabel, shellWord } from './words.ts'

export interface Fault {
  readonly message: string
  readonly remedy: string
  /** The proxy is not running, so it cannot make calls either. */
  readonly isDown: boolean
}

export interface Shares {
  /** The instances that get calls when their target does. */
  readonly called: readonly Instance[]
  /** The number of instances that get calls without needing protection. */
  readonly healthy: number
  /** One fault for each of the other instances. */
  readonly faults: readonly Fault[]
}

export function sharesOf(all: readonly Instance[], onlyPassing: boolean): Shares {
  const target = all.filter(({ port }) => port > 0)
  const portless = all
    .filter(({ port }) => port <= 0)
    .map((each) => ({
      message: `${instanceLabel(each)} has no port`,
      remedy: 'register it with one',
      isDown: false,
    }))
  const evaluate = (each: Instance): Candidate =>
    candidateOf({ ...each, status: worstStatus(each.checks) }, onlyPassing)
  const weightOf = trafficWeights(target, evaluate)
  const faults = target.flatMap((each): Fault | readonly Fault[] => {
    const fault = faultOf(each, onlyPassing)
    if (weightOf(each) > 0)
      return fault ? { ...fault, message: `${fault.message}, but protection keeps it in use` } : []
    const remedy = 'raise its weight, or remove its override'
    return fault ?? { message: `${instanceLabel(each)} has a weight of 0`, remedy, isDown: false }
  })
  return {
    called: target.filter((each) => weightOf(each) > 0),
    healthy: target.length - faults.length,
    faults: [...faults, ...portless],
  }
}

export const lacksAlias = ({ kind, checks }: Instance): boolean =>
  kind === 'connect-proxy' && !checks.some(({ isAlias }) => isAlias)

/** Maintenance mode does not indicate whether an instance responds. */
export const isFailing = ({ checks }: Instance): boolean =>
  checks.some(({ id, status }) => status === 'critical' && !isMaintenanceId(id))

export const lacksAgent = ({ checks }: Instance): boolean =>
  checks.some(({ id, status }) => id === 'serfHealth' && status === 'critical')

/** Undefined for a healthy instance. If several checks fail, it names the check that explains the others. */
export function faultOf(instance: Instance, onlyPassing = false): Fault | undefined {
  const failing = instance.checks.filter(
    ({ status }) => status !== 'passing' && (onlyPassing || status !== 'warning'),
  )
  const fault = (problem: string, remedy: string, check?: Check): Fault => ({
    message: `${instanceLabel(instance)} ${problem}${check?.output ? ` (${oneLine(check.output)})` : ''}`,
    remedy,
    isDown: false,
  })
  const agent = failing.find(({ id }) => id === 'serfHealth')
  if (agent) return fault('has no running agent', `start the agent on ${instance.node}`, agent)
  const listening = failing.find(({ name }) => /^Connect Sidecar Listening|Gateway listening$/i.test(name))
  if (listening) return { ...fault('is not listening', startOf(instance), listening), isDown: true }
  const maintenance = failing.find(({ id }) => isMaintenanceId(id))
  if (maintenance) return fault('is in maintenance', endOf(maintenance, instance), maintenance)
  const [check] = failing
  if (check?.name.startsWith('Connect Sidecar Aliasing'))
    return fault('represents an unhealthy instance', 'repair the service behind the proxy', check)
  if (check?.status === 'warning')
    return fault(
      `has a warning from the check "${check.name}"`,
      'repair it, or remove OnlyPassing from the subset',
      check,
    )
  return check && fault(`fails the check "${check.name}"`, 'fix the problem that the check reports', check)
}

/** An override's maintenance check looks the same as the agent's, and both may be set. */
function endOf({ id }: Check, { node, datacenter }: Instance): string {
  const service = reservedFor(id)
  const scope = datacenter ? `-datacenter=${shellWord(datacenter)} ` : ''
  const flags = `${scope}${service ? `-service=${shellWord(service)} ` : ''}-disable`
  return `end an override with 'proconsul maint -node=${shellWord(node)} ${flags}'; if there is none, run it on ${node} without -node`
}

function startOf({ id, node, kind }: Instance): string {
  const command = `proconsul connect ${kind === 'connect-proxy' ? 'proxy' : 'envoy'} -proxy-id=${shellWord(id)}`
  return `start it on ${node}, and wait for its next check: ${command}`
}
