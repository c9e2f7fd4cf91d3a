import { RegistrationFiles } from './files/registration-files.ts'
import { LocalServices } from './local-services.ts'
import type { LocalAgentParts, LocalAgentSettings } from './settings.ts'

/**
 * Reads the registrations from before a restart. No checks run until `start`. Rejects with `agent.cannot-start` if
 * the configuration contains invalid definitions.
 */
export async function openLocalAgent(
  parts: LocalAgentParts,
  settings: LocalAgentSettings,
): Promise<LocalServices> {
  const log = parts.log.child({ area: 'local' })
  const files = settings.dataDir === undefined ? undefined : new RegistrationFiles(settings.dataDir, log)
  const registered = await files?.load()
  return new LocalServices({ ...parts, log }, settings, { files, registered })
}
