/** One condition for each kind of problem, which names the proxy that has had it longest. Pure. */
import type { Condition } from '../../../../domain/condition.ts'
import { isClosure } from '../../entries/unapplied.ts'
import type { ProxyRow } from './proxy-status.ts'

const remedies = {
  'proxy-rejected': 'correct the entry or the registration that causes it',
  'proxy-outdated': 'remove the cause, or restart the proxy if it hangs',
  'proxy-refused': "restore its token's permissions, or restart it with another token",
  'proxy-deregistered': 'stop it, or register it again',
  'proxy-disconnected': 'start it again, or deregister it',
} as const

type Code = keyof typeof remedies

function codeOf({ state, status }: ProxyRow): Code {
  if (state === 'refused' || state === 'deregistered' || state === 'disconnected') return `proxy-${state}`
  return status.rejection?.isCurrent ? 'proxy-rejected' : 'proxy-outdated'
}

export function proxyConditions(rows: readonly ProxyRow[]): Condition<Code | 'proxy-closed'>[] {
  return [...syncConditions(rows), ...closureConditions(rows)]
}

const nameOf = ({ status }: ProxyRow): string => `the proxy ${JSON.stringify(status.node.id.slice(0, 256))}`
const andMore = ({ length }: readonly ProxyRow[]): string =>
  length > 1 ? `. /v1/agent/connect/xds?all lists ${length - 1} more` : ''

function closureConditions(rows: readonly ProxyRow[]): Condition<'proxy-closed'>[] {
  const closed = rows.filter(({ isConnected, status }) => isConnected && status.missing.some(isClosure))
  const [first] = closed
  if (!first) return []
  const message = `${nameOf(first)}: ${first.status.missing.find(isClosure)}${andMore(closed)}`
  return [{ code: 'proxy-closed', message, ...(closed.length > 1 && { affectedCount: closed.length }) }]
}

function syncConditions(rows: readonly ProxyRow[]): Condition<Code>[] {
  const alarming = rows
    .filter(({ raisesCondition }) => raisesCondition)
    .toSorted((a, b) => (a.problem?.sinceMs ?? 0) - (b.problem?.sinceMs ?? 0))
  return [...Map.groupBy(alarming, codeOf)].map(([code, group]) => {
    const first = group[0] as ProxyRow
    const reason = (first.problem?.reason ?? '')
      .slice(0, 1_024)
      .replace(/[\s\p{Cc}]+/gu, ' ')
      .trim()
    return {
      code,
      message: `${nameOf(first)} is out of sync with the agent: ${reason}; ${remedies[code]}${andMore(group)}`,
      ...(group.length > 1 && { affectedCount: group.length }),
    }
  })
}
