/** Assembles what an enrolled host runs. */
import { readFile } from 'node:fs/promises'
import { failure } from '../../../base/failure.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { hostKeyFile, readEnrolment, type Enrolment } from '../files.ts'
import { parseInvitation, type Invitation } from '../invitation.ts'
import type { Secured, SecuredParts } from '../secured.ts'
import { enrolmentSettings } from '../settings.ts'
import { Identity } from './identity.ts'
import { fits, Renewal } from './renewal.ts'

/** A host that has enrolled starts from its files, with or without servers. Rejects with `agent.cannot-start`. */
export async function openSecured(agent: SecuredParts): Promise<Secured> {
  const { config, dataDir, tools, conditions } = agent
  const invitation = parseInvitation(settingsOf(config, enrolmentSettings).invitation?.reveal() ?? '')
  const saved = readEnrolment(dataDir)
  const savedKey = await readFile(hostKeyFile(dataDir), 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' || saved) throw error
    return undefined
  })
  if (saved) check(saved, agent)
  if (saved && invitation && !fits(invitation, saved) && !saved.redeemed.includes(invitation.id))
    tools.log.warn(
      `invitation ${invitation.id} is not from this host's cluster key and datacenter; to use it, empty ${dataDir}`,
    )
  // The code that creates certificates is only loaded for that.
  const own =
    saved && savedKey
      ? { key: savedKey, enrolment: saved }
      : await (await import('./enrol.ts')).enrol(agent, invitation as Invitation, savedKey)
  const identity = new Identity({ ...own, dataDir, log: tools.log })
  return {
    tls: identity,
    keyrings: { lan: identity.keyring, wan: undefined },
    tokens: identity,
    startRenewal(parts) {
      const renewal = new Renewal({ ...parts, config, tools, identity, invitation, hasJustEnrolled: !saved })
      conditions.add(() => renewal.conditions())
      return renewal.start()
    },
  }
}

/** A copied disk would otherwise act as the original under a second name. */
function check({ name, nodeId }: Enrolment, { config, nodeId: ownId, dataDir }: SecuredParts): void {
  if (name === config.nodeName && nodeId === ownId) return
  const [was, is] = name === config.nodeName ? [`node ID ${nodeId}`, ownId] : [name, config.nodeName]
  const reason = `${dataDir} was enrolled as ${was}, but this agent is ${is}; set it back, or empty that directory and enrol again`
  throw failure('agent.cannot-start', { reason })
}
