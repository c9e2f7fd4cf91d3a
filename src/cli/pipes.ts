import { statSync } from 'node:fs'
import { processLocal } from '../base/process-local.ts'

/**
 * Wraps a function that reads files. A pipe, such as `<(vault read …)`, can be read only once, so its result is kept. Regular files are
 * read at each call, because they may have been rotated.
 */
export function oncePerPipe<T>(read: (...files: string[]) => T): (...files: string[]) => T {
  const kept = processLocal(() => new Map<string, T>())
  return (...files) => {
    const key = files.join('\0')
    const result = kept.get(key) ?? read(...files)
    if (files.some((file) => !statSync(file, { throwIfNoEntry: false })?.isFile())) kept.set(key, result)
    return result
  }
}
