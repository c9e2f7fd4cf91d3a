/** Detects whether the host has rebooted since something was saved. */
import { readFileSync } from 'node:fs'
import { uptime } from 'node:os'

export interface Boot {
  /** Identifies this boot. Save it with data that must not survive a reboot. */
  readonly id: string
  /** The host has booted within the last two minutes. */
  readonly isRecent: boolean
  isLaterThan(savedId: string): boolean
}

const recentSeconds = 120
/** The estimated boot time shifts with the wall clock, so it is unreliable after this much uptime. */
const estimateSecondsMax = 600
const toleranceSeconds = 30

export function currentBoot(): Boot {
  return bootOf({ kernelId: readKernelId(), uptimeSeconds: uptime(), wallNowMs: Date.now() })
}

interface Facts {
  /** Only Linux has a boot ID. Elsewhere, the boot time identifies the boot. */
  readonly kernelId: string | undefined
  readonly uptimeSeconds: number
  readonly wallNowMs: number
}

export function bootOf({ kernelId, uptimeSeconds, wallNowMs }: Facts): Boot {
  const isRecent = uptimeSeconds < recentSeconds
  if (kernelId) return { id: kernelId, isRecent, isLaterThan: (saved) => saved !== kernelId }
  const time = Math.round(wallNowMs / 1_000 - uptimeSeconds)
  const isLaterThan = (saved: string): boolean =>
    uptimeSeconds < estimateSecondsMax && time > Number(saved) + toleranceSeconds
  return { id: String(time), isRecent, isLaterThan }
}

function readKernelId(): string | undefined {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 13)
  } catch {
    return undefined // Another system, or a sandbox without /proc.
  }
}
