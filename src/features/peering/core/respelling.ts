/**
 * Consul stores a node and an instance under its name in lower case, but compares a message with them exactly. If `Host`
 * becomes `host`, it stores the instance, finds `Host` missing from the message, and deletes what it has just stored. The
 * same happens to an ID. A second message brings the instance back.
 *
 * Consul also keeps the old spelling of a node unless something else about it differs, and would then delete the instance
 * again with each later message. So the first message gives a renamed node one more pair of metadata. Pure.
 */
import type { Steps } from '../../../base/steps.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'

const formerNameKey = 'proconsul-renamed-from'

const keyOf = ({ node, service }: ServiceInstance): string => foldCase(`${node.name}\0${service.id}`)

/** The instances for the first of two messages. Undefined if no node or ID has changed its case, and one is enough. */
export function* respelled(
  before: readonly ServiceInstance[],
  after: readonly ServiceInstance[],
): Steps<readonly ServiceInstance[] | undefined> {
  // The catalog keeps the object of an instance until that changes.
  const unchanged = new Set(after)
  const formerNames = new Map<string, string>()
  const formerIds = new Map<string, string[]>()
  for (const instance of before) {
    if (unchanged.has(instance)) continue
    formerNames.set(foldCase(instance.node.name), instance.node.name)
    yield formerIds.set(keyOf(instance), [...(formerIds.get(keyOf(instance)) ?? []), instance.service.id])
  }
  if (formerNames.size === 0) return undefined
  yield
  let isRespelled = false
  const marked = after.map((instance) => {
    const { node, service } = instance
    const formerName = formerNames.get(foldCase(node.name))
    if (formerName === undefined) return instance
    isRespelled ||=
      formerName !== node.name || !!formerIds.get(keyOf(instance))?.some((id) => id !== service.id)
    if (formerName === node.name) return instance
    return { ...instance, node: { ...node, meta: { ...node.meta, [formerNameKey]: formerName } } }
  })
  return isRespelled ? marked : undefined
}
