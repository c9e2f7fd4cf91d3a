/** Runs before each test file, and reports its CPU time to `scripts/test-times.ts`. */
import { readFileSync } from 'node:fs'
import { afterAll } from 'vitest'

declare module 'vitest' {
  interface TaskMeta {
    cpuMs?: number
  }
}

/** Of the programs that this process has started and that have ended. Only Linux tells it, in hundredths of a second. */
function childrenMs(): number {
  if (process.platform !== 'linux') return 0
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /, '')
    .split(' ')
  return 10 * (Number(fields[13]) + Number(fields[14]))
}

function usedMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1_000 + childrenMs()
}

const beforeMs = usedMs()
// The first hook runs last, after the file has stopped its agents.
// oxlint-disable-next-line no-empty-pattern -- vitest reads the names of fixtures from this pattern
afterAll(({}, file) => {
  file.meta.cpuMs = usedMs() - beforeMs
})
