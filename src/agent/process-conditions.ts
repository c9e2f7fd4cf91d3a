/** Reports what this process currently lacks: file descriptors, or a writable disk. */
import { descriptors, shortageText } from '../system/files/descriptors.ts'
import { logFailures } from '../system/files/line-writer.ts'
import { fileWrites, type WriteFailure } from '../system/files/write-queue.ts'
import type { Condition } from '../domain/condition.ts'

const remedies: Readonly<Record<WriteFailure['kind'], string>> = {
  stalled: 'check the disk',
  full: 'free some disk space',
  failing: 'check the disk and the permissions',
}

/** Empty if all is well. Each condition clears automatically when its cause is gone. */
export function conditions(): readonly Condition[] {
  const found: Condition[] = []
  const shortage = descriptors.shortage()
  if (shortage) {
    const message = `${shortageText(shortage.limit)}; refused since startup: ${shortage.refused}`
    found.push({ code: 'connections-refused', message })
  }
  const writes = fileWrites.lastFailure()
  if (writes) {
    const problem = `cannot write ${writes.path}: ${writes.reason}`
    const effect = 'changes to local services, keys and tokens are not saved until it can'
    found.push({ code: `files-${writes.kind}`, message: `${problem}; ${effect}; ${remedies[writes.kind]}` })
  }
  const logs = logFailures().map(({ name, reason }) => `cannot write ${name}: ${reason}`)
  if (logs.length > 0) {
    found.push({ code: 'log-incomplete', message: `${logs.join('; ')}; lines may be lost; check the disk` })
  }
  return found
}
