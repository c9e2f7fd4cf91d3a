/** The leader reports Kubernetes cluster nodes that no agent is syncing. */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { StateReader } from '../../state/index.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { isFromKubernetes, lockFolderOf, lockKeyOf, locksFolder, type Direction } from './marks.ts'

/** Longer than any handover of the lock. */
const timeoutMs = 30_000

export async function open({ registry, tools, conditions }: ServerPorts): Promise<FeatureOnServer> {
  let look: (() => readonly Condition[]) | undefined
  conditions.add(() => look?.() ?? [])
  return {
    whileLeader() {
      look = missingWriters(registry.state, tools.clock)
      return () => (look = undefined)
    },
  }
}

export function missingWriters(state: StateReader, clock: Clock): () => readonly Condition[] {
  let sinceMs = new Map<string, number>()
  const lockOf = (node: string, direction: Direction) => state.kv(lockKeyOf(node, direction)).run().value
  const complaintsAbout = (node: string): readonly string[] => {
    const [register, exports] = [lockOf(node, 'register'), lockOf(node, 'export')]
    return [
      !register?.session &&
        Boolean(
          state
            .node(node)
            .run()
            .value?.services.some(({ meta }) => isFromKubernetes(meta)),
        ) &&
        `No agent keeps the Kubernetes node ${node} in sync, so its dead pods stay healthy. ` +
          'Start an agent with this kubernetes.node and read its log, or deregister the node',
      exports !== undefined &&
        !exports.session &&
        `No agent keeps the exported Services in ${node} in sync, so pods call dead instances. ` +
          `Start an agent with kubernetes.export_namespace and read its log, or run: proconsul kv delete ${lockKeyOf(node, 'export')}`,
    ].filter((complaint) => complaint !== false)
  }
  return () => {
    const nowMs = clock.nowMs()
    const { value: nodes } = state.nodes().run()
    // A registration may have erased the metadata, and the node of Consul's sync has no lock.
    const folders = new Set(state.kvKeys(locksFolder, '/').run().value)
    const hasLock = (node: string): boolean => folders.size > 0 && folders.has(lockFolderOf(node))
    const all = nodes
      .filter(({ name, meta }) => isFromKubernetes(meta) || hasLock(name))
      .flatMap(({ name }) => complaintsAbout(name))
    sinceMs = new Map(all.map((complaint) => [complaint, sinceMs.get(complaint) ?? nowMs]))
    const overdue = [...sinceMs]
      .filter(([, atMs]) => nowMs - atMs >= timeoutMs)
      .map(([complaint]) => complaint)
    return overdue.length === 0 ? [] : [{ code: 'kubernetes-no-writer', message: overdue.join('. ') }]
  }
}
