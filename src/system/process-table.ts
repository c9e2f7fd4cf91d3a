/** The processes of this host: from `/proc` on Linux, and from `ps` on macOS. Windows shows none. */
import { readdirSync, readFileSync } from 'node:fs'
import { childProcess } from './child-process.ts'

export interface ProcessEntry {
  readonly pid: number
  readonly parent: number
  readonly group: number
  readonly leadsSession: boolean
  /** Differs for a later process with the same ID. */
  readonly identity: string
}

/** Omits processes that have exited, even if no parent has collected them. */
export function listProcesses(): readonly ProcessEntry[] {
  if (process.platform !== 'linux') return fromPs('-A')
  try {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .flatMap(fromProc)
  } catch {
    return [] // A sandbox without /proc.
  }
}

export function ownProcess(): ProcessEntry | undefined {
  return (process.platform === 'linux' ? fromProc('self') : fromPs(`-p${process.pid}`))[0]
}

/** Each character stands for a byte. Empty if the process is gone or hidden, or if this is not Linux. */
export function readOfProcess(pid: number | string, file: 'stat' | 'environ' | 'cmdline'): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

function fromProc(name: string): ProcessEntry[] {
  const stat = readOfProcess(name, 'stat')
  // The name before these fields may contain any character.
  const [state, parent, group, session, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  if (!state || state === 'Z') return []
  const [pid, startedAt] = [parseInt(stat, 10), rest[15]]
  const leadsSession = Number(session) === pid
  return [
    { pid, parent: Number(parent), group: Number(group), leadsSession, identity: `${pid} ${startedAt}` },
  ]
}

export function fromPs(selection: string): ProcessEntry[] {
  if (process.platform === 'win32') return []
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart'].flatMap((name) => ['-o', `${name}=`])
  const { stdout } = childProcess().spawnSync('/bin/ps', [selection, ...columns], {
    encoding: 'utf8',
    timeout: 2_000,
  })
  const lines = (stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +([^Z\s]\S*) +(.*)$/gm)
  return [...lines].map(([, pid, parent, group, state = '', startedAt]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    leadsSession: state.includes('s'),
    identity: `${pid} ${startedAt}`,
  }))
}
