/** The conditions of the datacenter, and those of the agent that serves the page. */
import type { ComponentChildren } from 'preact'
import { useMemo, useRef } from 'preact/hooks'
import type { AgentSelf, Condition } from '../../sdk/src/gen/api.ts'
import { groupConditions, withEarlierOfClients, type ConditionGroup } from '../catalog/condition-groups.ts'
import { ConditionNotices } from '../catalog/condition-notices.tsx'
import { useLive, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isInDefault, otherDatacenter } from '../parts/addresses.ts'
import { sentence } from '../parts/language.tsx'

export interface AllConditions {
  readonly self: AgentSelf | undefined
  readonly source: Live<Condition[]>
  readonly all: readonly ConditionGroup[]
  /** The conditions of the agent that serves the page do not apply to another datacenter. */
  readonly ofDatacenter: readonly ConditionGroup[]
}

export function useAllConditions(): AllConditions {
  const self = useLive(request('GET /v1/agent/self')).value
  const source = useLive(request('GET /v1/internal/conditions'), { intervalMs: 2_000 })
  const listed = useRef<readonly Condition[]>([])
  const { value = [], isIncomplete } = source
  listed.current = isIncomplete ? withEarlierOfClients(value, listed.current) : value
  const own = ownConditions(self, listed.current)
  const groups = useMemo(() => {
    const all = groupConditions([...listed.current, ...own])
    return { all, ofDatacenter: otherDatacenter() === '' ? all : groupConditions(listed.current) }
  }, [source, JSON.stringify(own)])
  return { self, source, ...groups }
}

/** The agent's conditions that the servers do not list yet: a report takes 30 s, and needs a leader. */
function ownConditions(self: AgentSelf | undefined, listed: readonly Condition[]): readonly Condition[] {
  if (!self) return []
  const { NodeName: node, Server: isServer } = self.Config
  const isListed = (code: string) => listed.some(({ Code, Nodes }) => Code === code && Nodes.includes(node))
  const { tls, conditions = {} } = self.Stats
  const Role = isServer ? 'server' : 'client'
  // The warning begins earlier than the condition, and also covers the CA.
  const warning = tls?.['warning'] === conditions['certificate-expiring'] ? '' : (tls?.['warning'] ?? '')
  return Object.entries({ tls: warning, ...conditions })
    .filter(([code, message]) => message !== '' && !isListed(code))
    .map(([Code, Message]) => ({
      Node: node,
      Nodes: [node],
      Count: 1,
      Code,
      Message,
      Severity: 'action',
      Role,
    }))
}

export function Warnings({ conditions: { all, self } }: { conditions: AllConditions }): ComponentChildren {
  // The agent's own datacenter may lack a namespace of the one shown.
  const mayAsk = isInDefault() || otherDatacenter() === ''
  const services = useLive(mayAsk && request('GET /v1/agent/services'), { intervalMs: 5_000 }).value ?? {}
  const node = self?.Config.NodeName ?? ''
  const refused = Object.values(services).filter(({ SyncError }) => SyncError)
  const isRepeated = ({ code, nodes }: ConditionGroup): boolean =>
    code === 'catalog-refuses' && refused.length > 0 && nodes.every((each) => each === node)
  return (
    <div class="warnings">
      <ConditionNotices groups={all.filter((group) => !isRepeated(group))} />
      {refused.map(({ ID, SyncError: reason }) => (
        <p key={ID} class="notice warning" role="alert">
          {sentence('cannotUpdate', { node, service: ID, reason })}
        </p>
      ))}
    </div>
  )
}
