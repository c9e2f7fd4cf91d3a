/** `kv sync -verify`: writes a change, watches services, and rolls the change back if one fails. */
import { counted } from '../../base/counted.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { apply, readBack, type Applied } from '../../key-plan/apply.ts'
import { batches, isFullyGuarded, operationsMax } from '../../key-plan/batches.ts'
import { invert, type Edit } from '../../key-plan/plan.ts'
import type { Timing } from '../../key-plan/verdict.ts'
import type { AgentApi } from '../agent-api.ts'
import { baseline, warnOfShortGrace, watchHealth, type WantedService } from './health.ts'
import { askForReaders, gapsIn, gatherEvidence } from './proof.ts'
import { exit, refusal, type KeyCall } from './report.ts'
import { isAnonymous, reasonOf, sender } from './requests.ts'
import type { Reviewed } from './review.ts'
import { describeFailure, listed, namesOf, write, type writeFlags } from './write.ts'

export const verifyFlags = {
  verify: {
    kind: 'duration',
    value: 'DURATION',
    help: 'Watch the services for this long, and roll back if one fails',
  },
  service: {
    kind: 'list',
    value: 'NAME[:MIN]',
    help: 'Service that must keep MIN healthy instances (default: as many as before); repeatable',
  },
  grace: {
    kind: 'duration',
    value: 'DURATION',
    help: 'Total time that a service may spend below MIN (default 15s)',
  },
} as const satisfies FlagTable

export interface Verification extends Timing {
  readonly services: readonly WantedService[]
}

export function verificationOf({
  verify,
  service,
  grace,
  split,
}: FlagValues<typeof verifyFlags & typeof writeFlags>): Verification | undefined {
  if (verify === undefined) {
    if (service || grace !== undefined) throw refusal('-service and -grace need -verify=DURATION')
    return undefined
  }
  if (verify <= 0 || (grace ?? 0) < 0)
    throw refusal('-verify must be positive, such as 5m, and -grace must not be negative')
  if (!service) throw refusal('-verify needs at least one -service=NAME')
  if (split) throw refusal('-verify rolls back one transaction; remove -split, and sync fewer keys at a time')
  const services = service.map((text) => {
    const [, name, min] = /^(.+):([1-9]\d*)$/.exec(text) ?? /^([^:]+)$/.exec(text) ?? []
    if (!name) throw refusal(`Invalid -service=${text}; write NAME or NAME:MIN, where MIN is at least 1`)
    return { service: name, min: min === undefined ? undefined : Number(min) }
  })
  return { durationMs: verify, graceMs: grace ?? 15_000, services }
}

/**
 * For a sync with nothing to write. A cancelled run leaves its change in place, so its retry finds no
 * difference, and would end green during the outage that the change has caused.
 */
export async function checkHealth({ api, report }: KeyCall, { services }: Verification): Promise<void> {
  await expectToken(api)
  for (const wanted of services) {
    const { service, healthy, instances } = await baseline(api, wanted)
    report.say(`${service} has ${counted(healthy, 'healthy instance')} of ${instances}.`)
  }
}

export async function writeAndVerify(
  call: KeyCall<typeof writeFlags>,
  prefix: string,
  reviewed: Reviewed,
  wanted: Verification,
): Promise<number> {
  const { api, report } = call
  const { edits } = reviewed
  await checkVerifiable(api, edits)
  const start = await Promise.all(wanted.services.map((each) => baseline(api, each)))
  for (const each of start) warnOfShortGrace(call, each, wanted.graceMs)
  const { applied, undo, stop } = await write(call, prefix, edits)
  const change = applied[0] as Applied
  const grace = formatDurationMs(wanted.graceMs)
  try {
    const result = await watchHealth(call, start, wanted, stop)
    if (result.kind === 'passed') return await confirm(call, change, reviewed, wanted, stop)
    const { service, min } = result.cause
    if (result.kind === 'unreadable')
      throw new Error(`The health of ${service} could not be read for ${grace}`)
    report.say(`${service} had fewer than ${counted(min, 'healthy instance')} for ${grace}.`, {
      FailedService: service,
    })
  } catch (error) {
    const reason = stop.aborted ? 'The command was interrupted' : reasonOf((error as Error).message)
    throw refusal(`${reason}. The change is unverified, and was not rolled back. ${undo}`, exit.unsettled)
  }
  return rollBack(call, change, undo)
}

async function checkVerifiable(api: AgentApi, edits: readonly Edit[]): Promise<void> {
  if (!isFullyGuarded(edits) || batches(invert(edits, 0)).length > 1)
    throw refusal(
      `With -verify, the change and its rollback must each fit into one transaction (about 380 KiB, and ${operationsMax} keys, with deletions counting twice); sync fewer keys at a time`,
    )
  await expectToken(api)
  await askForReaders((edits[0] as Edit).key, [], sender(api))
}

async function expectToken(api: AgentApi): Promise<void> {
  if (await isAnonymous(api))
    throw refusal('ACLs may hide instances; -verify needs a token that is valid in this datacenter')
}

async function rollBack({ api, report }: KeyCall, { edits, index }: Applied, undo: string): Promise<number> {
  if (index === undefined && edits.some(({ after }) => after))
    throw refusal(
      `Cannot roll back, because somebody else may have changed ${listed(edits.map(({ key }) => key))}. ${undo}`,
      exit.unsettled,
    )
  const { applied, failure } = await apply(batches(invert(edits, index ?? 0)), sender(api))
  if (failure) {
    const remedy =
      failure.kind === 'conflict' ? 'Nothing was rolled back; compare the keys with kv diff.' : undo
    throw refusal(`The rollback failed. ${describeFailure(failure)} ${remedy}`, exit.unsettled)
  }
  report.say(`Rolled back as ${namesOf(applied)}. The source still contains the change.`, {
    Rollback: applied[0]?.index ?? null,
  })
  if (edits.some(({ before }) => !before))
    report.warn('The rollback deleted keys. Some applications keep a deleted value until they restart.')
  return exit.rolledBack
}

/** Throws unless the change is still there, and is proven to have arrived. */
async function confirm(
  { api, report }: KeyCall,
  { edits, index }: Applied,
  reviewed: Reviewed,
  wanted: Verification,
  stop: AbortSignal,
): Promise<number> {
  const now = await readBack(edits, sender(api, stop))
  if (now.differing.length > 0) throw new Error(`Somebody else has changed ${listed(now.differing)}`)
  if (index !== undefined && now.index !== index && edits.some(({ after }) => after))
    throw new Error('Somebody else has written the keys meanwhile')
  const [keys, services] = [edits.map(({ key }) => key), wanted.services.map(({ service }) => service)]
  const evidence = await gatherEvidence(keys, services, sender(api, stop))
  const { receivers, outdated, unread, reading } = evidence
  Object.assign(report.fields, {
    Consumers: receivers,
    Outdated: outdated,
    Unread: unread,
    UnverifiedRemovals: reviewed.removedProperties,
  })
  const gaps = gapsIn(evidence, reviewed)
  if (gaps.length > 0) throw new Error(gaps.join('. '))
  const others = services.filter((service) => !reading.has(service))
  const sentences = [
    `Verified ${services.filter((service) => reading.has(service)).join(', ')} for ${formatDurationMs(wanted.durationMs)}`,
    `${counted(receivers, 'consumer')} received the change`,
    outdated > 0 && `${counted(outdated, 'consumer')} ${outdated === 1 ? 'is' : 'are'} outdated`,
    others.length > 0 && `${others.join(', ')} stayed healthy, without a known read of these keys`,
  ]
  report.say(`${sentences.filter(Boolean).join('. ')}.`)
  return exit.done
}
