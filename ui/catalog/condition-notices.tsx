/** Shows conditions in the overview, and on the pages of the nodes and services that they concern. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { link } from '../history/names.tsx'
import { defaultNamespace } from '../namespaces/rules.ts'
import { namedNamespace, nodeLink, peerLink } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { list, say, sentence } from '../parts/language.tsx'
import { groupConditions, needsAction, type ConditionGroup } from './condition-groups.ts'

const namesMax = 5

/** Titles by code. Agents write their messages in English, so the page adds a title in the user's language. */
const titles = [
  [/^notifications-/, 'ofNotifications'],
  [/^(?:disk|files)-(?:slow|stalled)$/, 'ofSlowDisk'],
  [/^disk-|^files-full$/, 'ofFullDisk'],
  [/^quota-/, 'ofQuota'],
  [/^namespace-(?:near-limit|full)$/, 'ofNamespaceLimit'],
  [/^namespace-missing$/, 'ofMissingNamespace'],
  [/^namespace-changed$/, 'ofFormerNamespace'],
  [/^(?:diverged|state-differs|cloned)/, 'ofDivergence'],
  [/^(?:damaged|repairing)$/, 'ofDamage'],
  [/^(?:awaiting-snapshot|catching-up)$/, 'ofMissingState'],
  [/^(?:connections-refused|client-limit-reached|out-of-files)$/, 'ofDescriptors'],
  [/^(?:files-failing|log-incomplete|cache-not-saved)$/, 'ofWriting'],
  [/^health-outdated$/, 'healthIsOutdated'],
  [/^(?:catalog-refuses|registration-refused|token-refused)$/, 'ofToken'],
  [/^peering-contested$/, 'ofPeeringContested'],
  [/^peering-down$/, 'ofPeeringDown'],
  [/^peering-incomplete$/, 'ofPeeringIncomplete'],
  [/^peering-port-closed$/, 'ofPeeringPort'],
  [/^shared-name-conflict$/, 'ofSharedNameConflict'],
  [/^shared-name-empty$/, 'ofSharedNameEmpty'],
  [/^(?:address-lost|host-changed)$/, 'ofChangedHost'],
  [/^proxy-/, 'ofProxy'],
  [/^container-refused$/, 'ofRefusedContainers'],
  [/^docker-/, 'ofEngine'],
  [/^kubernetes-/, 'ofKubernetes'],
  [/^(?:probes|external-checks)-/, 'ofChecks'],
  [/^(?:mesh-(?:authority|certificate|intermediate|leaf|root)|certificate|tls)/, 'ofCertificate'],
] as const

/** The conditions of all nodes. With `node`, the agent may omit those of the others. */
export function useConditions(node?: string, isNeeded = true): readonly ConditionGroup[] {
  const { value } = useOptional(
    isNeeded && request('GET /v1/internal/conditions', { query: { node } }),
    3_000,
  )
  return useMemo(() => groupConditions(value ?? []), [value])
}

export function ConditionNotices({ groups }: { groups: readonly ConditionGroup[] }): ComponentChildren {
  return groups.map((group) => <ConditionNotice key={group.code} group={group} />)
}

/** Conditions are those of all namespaces, so the link must not stay in the one that is shown. */
const linkToPeer = ({
  name,
  namespace,
}: {
  name: string
  namespace: string | undefined
}): ComponentChildren =>
  link(
    peerLink(name, namespace ?? (namedNamespace() && defaultNamespace)),
    namespace ? `${namespace}/${name}` : name,
  )

export function ConditionNotice({ group }: { group: ConditionGroup }): ComponentChildren {
  const { code, nodes, count, messages, peers } = group
  const [, title = 'ofAgent'] = titles.find(([pattern]) => pattern.test(code)) ?? []
  const [first, ...others] = messages.map(({ node, text }) => {
    const state = <span lang="en">{text}</span>
    return <p>{node === undefined || count === 1 ? state : sentence('isNow', { name: node, state })}</p>
  })
  const shown =
    peers?.slice(0, namesMax).map(linkToPeer) ??
    nodes.slice(0, namesMax).map((node) => link(nodeLink(node), node))
  const names = list(shown)
  const more = (peers?.length ?? count) - shown.length
  const where = more > 0 ? sentence('andMore', { names, count: more }) : names
  const isUrgent = needsAction(group)
  return (
    <div class={classes('notice of-agents', isUrgent && 'warning')} role={isUrgent ? 'alert' : 'status'}>
      <header>
        <b>{say(title)}</b>
        <span>
          {count > 1 ? sentence('isNow', { name: [say('countNodes', { count })], state: where }) : where}
        </span>
        <code translate={false}>{code}</code>
      </header>
      {first}
      {others.length > 0 && (
        <details class="inline">
          <summary>{say('moreMessages', { count: others.length })}</summary>
          {others}
        </details>
      )}
    </div>
  )
}
