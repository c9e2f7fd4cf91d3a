/** A host's first exchange, before anything else starts. A start that is interrupted anywhere gets the same answer again. */
import { createPrivateKey, createPublicKey } from 'node:crypto'
import { exponentialBackoff } from '../../../base/backoff.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { failure } from '../../../base/failure.ts'
import { pause } from '../../../base/pause.ts'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { clientAuthorityName } from '../../../rpc/agent-name.ts'
import { createCertificate } from '../../../rpc/certificate.ts'
import { endlessValidity } from '../../../rpc/derived-authority.ts'
import { enrolmentFile, hostKeyFile, saveSecret, type Enrolment } from '../files.ts'
import type { Invitation } from '../invitation.ts'
import { tlsWith, type SecuredParts } from '../secured.ts'
import { askAround } from './applicant.ts'

const retryDelayMs = exponentialBackoff({ min: 500, max: 10_000 })

/** Retries for as long as no server decides. Rejects with `agent.cannot-start` if they refuse. */
export async function enrol(
  agent: SecuredParts,
  invitation: Invitation,
  savedKey: string | undefined,
): Promise<{ readonly key: string; readonly enrolment: Enrolment }> {
  const { config, nodeId, dataDir } = agent
  const { clock, random, log } = agent.tools
  const key = savedKey ?? newKeyPair().privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  if (!savedKey) await saveSecret(hostKeyFile(dataDir), key)
  const { id, secret, datacenter, domain, servers } = invitation
  const own = { name: config.nodeName, nodeId }
  const certificate = certificateFor(key, own.name)
  const place = { datacenter, domain }
  let lastLogged = ''
  for (let attempt = 1; ; attempt++) {
    const { answers, failures } = await askAround({
      place,
      tls: tlsWith({ certificate, key, authorities: [invitation.authority] }),
      application: { ...own, invitation: { id, secret } },
      servers: [servers],
      joining: config,
      // One server may not have heard of a new invitation yet.
      isFinal: ({ kind }) => kind !== 'later' && kind !== 'unknown',
      random,
    })
    const last = answers.at(-1)
    if (last?.kind === 'granted') {
      const enrolment = { ...own, ...place, ...last.grant, certificate, invitedAt: servers, redeemed: [id] }
      await saveSecret(enrolmentFile(dataDir), JSON.stringify(enrolment))
      log.info(`enrolled as ${own.name} in ${datacenter} (cluster key ${enrolment.clusterKey})`)
      return { key, enrolment }
    }
    const waits = answers.flatMap((answer) => (answer.kind === 'later' ? answer.reason : []))
    if (last && last.kind !== 'later' && (last.kind !== 'unknown' || waits.length === 0)) {
      // No invitation can enrol a removed key.
      if (last.kind === 'removed' && savedKey) return enrol(agent, invitation, undefined)
      throw failure('agent.cannot-start', { reason: `this host cannot enrol: ${last.reason}` })
    }
    const reason = waits[0] ?? (failures.join('; ') || 'no server is known; set retry_join')
    if (reason !== lastLogged) log.warn('could not enrol yet; retrying', { reason: (lastLogged = reason) })
    await pause(clock, retryDelayMs(attempt) * (0.5 + random.next()), new Cancellation())
  }
}

/** Servers accept the key, not the signature. The issuer's name keeps every agent from taking the host for a server. */
function certificateFor(pem: string, name: string): string {
  const key = createPrivateKey(pem)
  const issuer = { name: { CN: clientAuthorityName }, key }
  return createCertificate({
    subject: { CN: name },
    publicKey: createPublicKey(key),
    issuer,
    ...endlessValidity,
    purposes: ['client'],
  })
}
