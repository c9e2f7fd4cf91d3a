import { readFileSync } from 'node:fs'

/**
 * The resident memory of this process without the pages of files. Those are mostly the program, which all processes of a
 * host share and which the system can drop. Only Linux tells them apart, so other systems include them.
 * Returns undefined while the process cannot open more files.
 */
export function unsharedBytes(): number | undefined {
  try {
    const status = process.platform === 'linux' ? readFileSync('/proc/self/status', 'latin1') : ''
    const [, kilobytes] = /^RssAnon:\s+(\d+)/m.exec(status) ?? []
    return kilobytes === undefined ? process.memoryUsage.rss() : Number(kilobytes) * 1_024
  } catch {
    return undefined
  }
}
