/** The hooks that the catalog calls for each instance. */
import type { InstanceMark } from '../../state/changes.ts'
import type { ServiceInstance } from '../../state/index.ts'
import type { StateView, StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { recentOf } from './counts.ts'
import * as level4 from './level-4.ts'
import { shownStatusOf } from './policy.ts'
import { isKept, keyOf, mayKeep, protections, recentInstances, type Protection } from './records.ts'
import * as rules from './rules.ts'

function protectionOf(service: string, state: StateView): Protection | undefined {
  const rows = state.rows(protections)
  return rows.size === 0 ? undefined : rows.get(foldCase(service))
}

export function showInstance(instance: ServiceInstance, state: StateView): ServiceInstance {
  const protection = protectionOf(instance.service.name, state)
  if (!protection || !mayKeep(protection)) return instance
  const recent = state.rows(recentInstances).get(keyOf(recentOf(instance)))
  return recent && isKept(recent, protection)
    ? { ...instance, protectedAs: shownStatusOf(instance.service) }
    : instance
}

export function onInstanceChange(mark: InstanceMark, state: StateWriter): void {
  if (state.rows(protections).size === 0) return
  state.catalog.mesh.protectionMayDiffer(mark)
  const protection = protectionOf(mark.service, state)
  if (!protection) return
  const key = keyOf({ service: protection.service, node: foldCase(mark.node), id: mark.id })
  const { follow } = protection.tally ? rules : level4
  follow(protection, state.rows(recentInstances).get(key), state.catalog.instance(mark), {
    state,
    index: mark.index,
  })
}
