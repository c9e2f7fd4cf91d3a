/** Finds values that servers refuse, before their syntax is checked: 8 MB of YAML take 16 seconds and 800 MB to parse. */
import { locate } from '../../../sdk/src/transport/request.ts'
import { tryOut } from '../../key-plan/apply.ts'
import type { Edit } from '../../key-plan/plan.ts'
import type { AgentApi } from '../agent-api.ts'
import { refusal, type KeyCall } from './report.ts'
import { request, sender } from './requests.ts'
import { describeFailure } from './write.ts'

const usualValueBytesMax = 524_288
const sizeOf = ({ after }: Edit): number => after?.value.length ?? 0

/** Returns the edits that are worth checking. A command that `writes` is refused instead. */
export async function withoutOversized(
  { api, report }: KeyCall,
  edits: readonly Edit[],
  writes: boolean,
): Promise<readonly Edit[]> {
  const large = edits.filter((edit) => sizeOf(edit) > usualValueBytesMax)
  for (const { key } of large)
    report.warn(
      `${key} has more than 512 KiB; unless limits.kv_max_value_size allows that, leave it out with -exclude.`,
    )
  const [largest] = large.toSorted((a, b) => sizeOf(b) - sizeOf(a))
  if (!largest) return edits
  if (!writes) {
    const bytesMax = await valueBytesMax(api).catch(() => Infinity)
    return edits.filter((edit) => sizeOf(edit) <= bytesMax)
  }
  const failure = await tryOut([largest], sender(api))
  if (failure?.kind === 'refused') throw refusal(`${describeFailure(failure)} Nothing was written.`)
  return edits
}

/** A review cannot try a write, because its token may only read. Rejects without `agent:read`. */
async function valueBytesMax(api: AgentApi): Promise<number> {
  const { text } = await request(api, locate('GET /v1/agent/self'))
  return (
    (JSON.parse(text) as { DebugConfig: { KVMaxValueSize?: number } }).DebugConfig.KVMaxValueSize ?? Infinity
  )
}
