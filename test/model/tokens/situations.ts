/** The situations in which the agents had faults, so that the seeds of the tests can be chosen to have them all. */
import { applyToHost, firstHost, services, type Host, type TokenOperation } from '../spec/tokens.ts'
import type { TokenPlan } from './plan.ts'

interface Moment {
  readonly operation: TokenOperation
  readonly before: Host
  readonly after: Host
  /** The agent has started since its token was deleted, so it has noticed that. */
  readonly isAgentRefused: boolean
}

/** Whether the catalog must follow a step of this type, for a service with or without its own token. */
function follows(
  { operation, before, after }: Moment,
  type: 'report' | 'maintain',
  hasToken: boolean,
): boolean {
  if (operation.type !== type || after.revoked.includes(operation.service) === hasToken) return false
  return (
    JSON.stringify(before.inCatalog[operation.service]) !== JSON.stringify(after.inCatalog[operation.service])
  )
}

const mustAnswer = ({ endings }: Host): boolean =>
  services.some((each) => endings[each].join() === 'answered')

export const situations: Readonly<Record<string, (moment: Moment) => boolean>> = {
  'the health of a service without its token changes': (moment) => follows(moment, 'report', false),
  'the maintenance of a service without its token begins': (moment) =>
    follows(moment, 'maintain', false) && 'isOn' in moment.operation && moment.operation.isOn,
  'health changes at an agent that started without its token': (moment) =>
    moment.isAgentRefused && follows(moment, 'report', true),
  'a new token lets the catalog catch up': ({ operation, before, after }) =>
    operation.type === 'renew' && JSON.stringify(before.inCatalog) !== JSON.stringify(after.inCatalog),
  'a program without its token calls a service whose health has changed': ({ operation, before, after }) =>
    after.revoked.includes('program') &&
    operation.type === 'report' &&
    before.inCatalog[operation.service].status !== after.inCatalog[operation.service].status &&
    after.endings[operation.service].join() === 'answered',
  'a program restarts without servers': ({ operation, after }) =>
    operation.type === 'restart-program' && !after.hasServers && mustAnswer(after),
}

export function situationsIn({ steps }: TokenPlan): string[] {
  let [before, isAgentRefused] = [firstHost, false]
  return steps.flatMap(({ operation }) => {
    const after = applyToHost(before, operation)
    isAgentRefused = after.revoked.includes('agent') && (isAgentRefused || operation.type === 'restart-agent')
    const moment = { operation, before, after, isAgentRefused }
    before = after
    return Object.keys(situations).filter((name) => situations[name]?.(moment))
  })
}
