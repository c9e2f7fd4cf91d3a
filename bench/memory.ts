import { readFileSync } from 'node:fs'

export interface Memory {
  /** Without the pages of files, such as the program, which processes share and the system can drop. */
  readonly unshared: number
  readonly resident: number
  /** The system records no peak of the unshared part. */
  readonly residentPeak: number
}

/** The memory of a process, in megabytes. */
export function memoryOf(pid: number | undefined): Memory {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const read = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)?.[1]) / 1_024
  return { unshared: read('RssAnon'), resident: read('VmRSS'), residentPeak: read('VmHWM') }
}
