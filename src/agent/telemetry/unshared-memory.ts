import { readFileSync } from 'node:fs'

/**
 * The resident memory of this process, excluding file-backed pages. Those are mostly the executable, which all processes on a host share
 * and which the kernel can evict. Only Linux distinguishes them, so other systems include them. Returns undefined while the process is
 * out of file descriptors.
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
