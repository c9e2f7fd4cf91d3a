/** What an operator should know after creating or changing a namespace. */
import type { Call } from '../../api/call.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { formatBytes } from '../../formats/bytes.ts'
import { accessWarnings } from '../access/warnings.ts'
import { knowsNamespaces } from '../server/members.ts'
import type { NamespaceRecord } from '../../state/namespaces/table.ts'
import type { NamespaceContext } from './handlers.ts'

const namesMax = 10

export async function warningsFor(
  context: NamespaceContext,
  call: Call,
  record: NamespaceRecord,
): Promise<readonly string[]> {
  const isNew = record.createIndex === record.modifyIndex
  if (!isNew) return overbookedQuota(context)
  const ofAccess = await accessWarnings(context, call.rights, record.name)
  return [...ofAccess, ...overbookedQuota(context), ...consulAgents(context, call)]
}

function overbookedQuota({ namespaces }: NamespaceContext): readonly string[] {
  const { limitBytes = Infinity, usedBytes = 0 } = namespaces.usageOf(defaultNamespace) ?? {}
  const freeBytes = Math.max(0, limitBytes - usedBytes)
  const limits = namespaces
    .others()
    .keys()
    .reduce((sum, name) => sum + (namespaces.usageOf(name)?.limitBytes ?? 0), 0)
  if (limits <= freeBytes) return []
  return [
    `The limits of all namespaces add up to ${formatBytes(limits)}, but default leaves only ${formatBytes(freeBytes)} of the quota. ` +
      "Several full namespaces could stop writes in the others. Lower their limits with 'proconsul namespace update'.",
  ]
}

function consulAgents({ members }: NamespaceContext, { rights }: Call): readonly string[] {
  const ofConsul = members().filter((member) => member.status !== 'left' && !knowsNamespaces(member))
  if (ofConsul.length === 0) return []
  const names = ofConsul
    .map(({ name }) => name)
    .filter((name) => rights.allows('node', 'read', name))
    .toSorted()
    .slice(0, namesMax)
  const list =
    names.length < ofConsul.length ? [...names, `${ofConsul.length - names.length} not shown`] : names
  return [
    `Agents of Consul see only the namespace default. Replace them before their programs use another: ${list.join(', ')}.`,
  ]
}
