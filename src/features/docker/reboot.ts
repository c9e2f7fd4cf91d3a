/** A reboot stops all containers. Checks notice that by themselves; a service without one needs a stand-in until the engine responds. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '../../system/files/replace-file.ts'
import type { Boot } from '../../system/boot.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import { ownerOf } from '../../state/container-marks.ts'
import { crashCheck, healthCheckId } from './checks.ts'

interface Parts {
  readonly local: LocalAgent
  readonly dataDir: string
  readonly boot: Boot
  readonly token: string
}

/** Takes effect in memory before it returns. The reconciler removes each check when it has inspected the container. */
export async function holdBackAfterReboot({ local, dataDir, boot, token }: Parts): Promise<void> {
  const file = join(dataDir, 'docker-boot-id')
  const saved = readSaved(file)
  if (saved === boot.id) return
  // Release 0.6.0 did not save it.
  const hasRebooted = saved ? boot.isLaterThan(saved) : boot.isRecent
  const isChecked = (id: string): boolean =>
    local.checks().has(healthCheckId(id)) || local.checks().has(`service:${id}`)
  const unchecked = [...local.services().values()].filter(
    (service) => ownerOf(service) && !isChecked(service.id),
  )
  // Without output, the history counts the instance as starting.
  if (hasRebooted)
    await Promise.all(
      unchecked.map((service) =>
        local.registerService(service, [crashCheck(service.id, '').definition], false, token),
      ),
    )
  replaceFileSync(file, boot.id)
}

function readSaved(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return '' // The caller falls back on the host's uptime.
  }
}
