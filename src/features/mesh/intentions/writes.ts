/** Changes one intention, identified by its source and destination or, in the legacy API, by its ID. */
import type { Call } from '../../../api/call.ts'
import { countMaxFor } from '../../../api/count-limit.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { replayWrite, write } from '../../../api/reading/registry-context.ts'
import { jsonReply } from '../../../api/replies.ts'
import { failure } from '../../../base/failure.ts'
import { runSteps } from '../../../base/steps.ts'
import type { ApiReply } from '../../../ports/request.ts'
import {
  decodeBody,
  each,
  ignored,
  onlyDefault,
  unsupported,
  unsupportedWith,
} from '../../../records/decode.ts'
import { record } from '../../../records/record.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { entriesMax } from '../writes/apply.ts'
import { intentionSource, type IntentionSource } from '../entries/kinds/service-intentions.ts'
import { normalizeEntry } from '../entries/normalize.ts'
import type { MeshContext } from '../entries/primary.ts'
import { requireAllSpellings } from '../entries/rights.ts'
import { entriesOf, entryTable } from '../entries/table.ts'
import { patternsBudget } from '../entries/validation/patterns.ts'
import { metaProblems } from '../entries/validation/rules.ts'
import { entryBytesMax, findProblem } from '../entries/validation/validate.ts'
import { warnedWrite } from '../writes/warned-write.ts'
import { emptyIntentions, noSuchId, type SourceChange } from './change.ts'
import { intentionFields, type Intention } from './intention.ts'
import { connectionIn, refusal } from './parameters.ts'
import { findById, type Stored } from './sources.ts'
import type { Receipt } from '../../../ports/stamp.ts'

const requested = record(intentionFields, {
  alsoAccepted: {
    ...each(onlyDefault, 'SourcePartition', 'DestinationPartition'),
    JWT: unsupported,
    SourceSamenessGroup: unsupportedWith(
      'remove it: calls from peers do not pass the mesh, and exported-services says which peers find a service',
    ),
    ...each(ignored, 'DefaultAddr', 'DefaultPort'),
  },
})

/** Throws `api.bad-request`. */
function readIntention(body: Buffer): Intention {
  const given = decodeBody(body, requested.fromJson)
  for (const [field, value] of Object.entries({
    SourceNS: given.sourceNs,
    DestinationNS: given.destinationNs,
  })) {
    if (value === '' || value === 'default') continue
    const reason = `Invalid ${field}(${value}): Namespaces is a Consul Enterprise feature; leave it out`
    throw failure('api.bad-request', { reason })
  }
  if (given.sourcePeer === '') return given
  throw refusal(
    `SourcePeer ${JSON.stringify(given.sourcePeer)} is not supported: no peer can call into the mesh; omit it, and limit what the peer finds with exported-services`,
  )
}

export async function putByNames(context: MeshContext, call: Call): Promise<ApiReply> {
  const { source: sourceName, destination } = connectionIn(call.query)
  call.rights.require('intention', 'write', destination)
  const given = { ...readIntention(call.request.body), sourceName, destinationName: destination }
  const source = await sourceOf(given)
  if (Object.keys(given.meta).length > 0) {
    await context.registry.readBarrier('default')
    // Clients send back the metadata that they read, which is the entry's metadata.
    if (
      !sameContent(entriesOf(context.registry.state).get('service-intentions', destination)?.meta, given.meta)
    ) {
      throw refusal(
        `Meta must not be specified, or should be unchanged; set it in service-intentions/${destination}`,
      )
    }
  }
  return change(context, call, destination, { operation: 'put', source })
}

export function deleteByNames(context: MeshContext, call: Call): Promise<ApiReply> {
  const { source, destination } = connectionIn(call.query)
  return change(context, call, destination, { operation: 'delete', name: source })
}

export async function createWithId(context: MeshContext, call: Call): Promise<ApiReply> {
  const given = readIntention(call.request.body)
  call.rights.require('intention', 'write', given.destinationName)
  if (given.id !== '') throw refusal('ID must be empty when creating a new intention')
  const source = await sourceWithId({ ...given, id: context.registry.newId(), createdAt: undefined })
  return change(context, call, given.destinationName, { operation: 'create', source })
}

export async function updateById(context: MeshContext, call: Call): Promise<ApiReply> {
  const given = readIntention(call.request.body)
  const { entry, source: before } = await storedFor(context, call, 'modify')
  if (given.destinationName !== entry.name) {
    const names = `${JSON.stringify(entry.name)} to ${JSON.stringify(given.destinationName)}`
    throw refusal(
      `Cannot modify Destination of an intention once it exists, here from ${names}; create another one`,
    )
  }
  const source = await sourceWithId({ ...given, id: before.legacyId, createdAt: before.legacyCreateTime })
  return change(context, call, entry.name, { operation: 'update', source })
}

export async function deleteById(context: MeshContext, call: Call): Promise<ApiReply> {
  const { entry, source } = await storedFor(context, call, 'delete')
  return change(context, call, entry.name, { operation: 'delete-id', id: source.legacyId })
}

/** An ID's destination never changes, so the command need not check the permission again. */
async function storedFor({ registry }: MeshContext, call: Call, verb: 'modify' | 'delete'): Promise<Stored> {
  await registry.readBarrier('default')
  const stored = findById(entriesOf(registry.state), call.rest)
  if (!stored) throw refusal(noSuchId(verb, call.rest))
  call.rights.require('intention', 'write', stored.entry.name)
  return stored
}

async function change(
  context: MeshContext,
  call: Call,
  destination: string,
  wanted: SourceChange,
): Promise<ApiReply> {
  refuseForeign(call.request, context.registry.datacenter)
  call.rights.require('intention', 'write', destination)
  requireAllSpellings(context.registry.state, call.rights, { kind: 'service-intentions', name: destination })
  const countMax = countMaxFor(entriesMax, call.rights, {
    count: context.registry.state.table(entryTable).rows().size + 1,
    isUrgent: () => 'source' in wanted && wanted.source.action === 'deny',
  })
  const limits = { bytesMax: entryBytesMax, countMax }
  const written = 'source' in wanted ? [{ ...emptyIntentions(destination), sources: [wanted.source] }] : []
  const recordId = 'source' in wanted ? wanted.source.legacyId : ''
  const command = { type: 'change-intention', destination, change: wanted, ...limits } as const
  const reply = await warnedWrite(context, { rights: call.rights, written }, () =>
    write(context, { guard: call.request.guard, recordId }, command, call.rights.author),
  )
  return withId(reply, recordId)
}

/** Without the warnings of the first reply. */
export function replayChange(context: MeshContext, call: Call, receipt: Receipt): ApiReply {
  return withId(replayWrite(context, call, receipt), receipt.recordId)
}

/** Only the legacy API writes intentions with an ID. */
function withId(reply: ApiReply, id: string): ApiReply {
  return id === '' ? reply : { ...reply, body: jsonReply({ ID: id }).body }
}

/** Validates the intention as if it were the only source in its entry. */
async function sourceOf({
  sourceName,
  destinationName,
  action,
  permissions,
  description,
  sourceType,
}: Intention): Promise<IntentionSource> {
  if (sourceName === '') throw refusal('SourceName must be set')
  if (destinationName === '') throw refusal('DestinationName must be set')
  const source = {
    ...intentionSource.fromJson(undefined),
    name: sourceName,
    action,
    permissions,
    description,
    type: sourceType,
  }
  const entry = normalizeEntry({ ...emptyIntentions(destinationName), sources: [source] })
  const problem = await runSteps(findProblem(entry, patternsBudget()), 1)
  if (problem === undefined) return entry.sources[0] as IntentionSource
  throw refusal(
    problem
      .replace(/^Name\b/, 'DestinationName')
      .replace(/^Sources\[0]\.(Name|Type)\b/, 'Source$1')
      .replaceAll('Sources[0].', ''),
  )
}

async function sourceWithId(given: Intention): Promise<IntentionSource> {
  if (given.permissions.length > 0) {
    throw refusal(
      'Permissions must not be set when using the legacy APIs; use PUT /v1/connect/intentions/exact',
    )
  }
  const [problem] = metaProblems('Meta', given.meta)
  if (problem !== undefined) throw refusal(problem)
  const nowMs = Date.now()
  return {
    ...(await sourceOf(given)),
    legacyId: given.id,
    legacyMeta: given.meta,
    legacyCreateTime: given.createdAt ?? nowMs,
    legacyUpdateTime: nowMs,
  }
}
