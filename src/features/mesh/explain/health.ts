/** Why an instance gets no calls. */
import { nodeMaintenanceId, serviceMaintenancePrefix } from '../../../base/rules/check-ids.ts'
import type { Check, Instance } from './facts.ts'
import { oneLine, placeOf, shellWord } from './words.ts'

export interface Fault {
  readonly message: string
  readonly remedy: string
  /** The proxy does not run, so it cannot call others either. */
  readonly isDown: boolean
}

const isMaintenance = ({ id }: Check): boolean =>
  id === nodeMaintenanceId || id.startsWith(serviceMaintenancePrefix)

/** Undefined for a healthy instance. Of several failing checks, it names the one that explains the others. */
export function faultOf(instance: Instance, onlyPassing = false): Fault | undefined {
  const failing = instance.checks.filter(
    ({ status }) => status !== 'passing' && (onlyPassing || status !== 'warning'),
  )
  const fault = (problem: string, remedy: string, check?: Check): Fault => ({
    message: `${placeOf(instance)} ${problem}${check?.output ? ` (${oneLine(check.output)})` : ''}`,
    remedy,
    isDown: false,
  })
  const agent = failing.find(({ id }) => id === 'serfHealth')
  if (agent) return fault('has no running agent', `start the agent on ${instance.node}`, agent)
  const listening = failing.find(({ name }) => /^Connect Sidecar Listening|Gateway listening$/i.test(name))
  if (listening) return { ...fault('is not listening', startOf(instance), listening), isDown: true }
  const maintenance = failing.find(isMaintenance)
  if (maintenance)
    return fault('is in maintenance', "end it with 'proconsul maint -disable' on that host", maintenance)
  const [check] = failing
  if (check?.name.startsWith('Connect Sidecar Aliasing'))
    return fault('stands for an unhealthy instance', 'repair the service behind the proxy', check)
  if (check?.status === 'warning')
    return fault(
      `has a warning from the check "${check.name}"`,
      'repair it, or remove OnlyPassing from the subset',
      check,
    )
  if (check) return fault(`fails the check "${check.name}"`, 'repair what the check reports', check)
  return instance.weight > 0
    ? undefined
    : fault('has the weight 0', 'raise its weight, or remove its override')
}

function startOf({ id, node, kind }: Instance): string {
  const command = `proconsul connect ${kind === 'connect-proxy' ? 'proxy' : 'envoy'} -proxy-id=${shellWord(id)}`
  return `start it on ${node}, and wait for its next check: ${command}`
}
