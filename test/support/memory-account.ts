import { onTestFinished } from 'vitest'
import { memory, type Owner } from '../../src/system/memory.ts'

/** Lets an owner hold all of the account, until the result is called or the test ends. */
export function exhaustMemory(owner: Owner): () => void {
  let bytes = memory.totalBytes
  memory.add(owner, bytes)
  const release = (): void => {
    memory.add(owner, -bytes)
    bytes = 0
  }
  onTestFinished(release)
  return release
}
