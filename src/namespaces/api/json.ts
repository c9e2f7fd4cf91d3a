/** Namespaces as callers send and receive them. */
import { badRequest, failure } from '../../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../../domain/metadata.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { MiB } from '../../formats/bytes.ts'
import type { NamespaceUsage } from '../../ports/namespaces.ts'
import * as decode from '../../records/decode.ts'
import type { NamespaceRecord, PutNamespaceCommand } from '../../state/namespaces/table.ts'
import { requireValidName } from './rules.ts'

export interface NamespaceJson {
  readonly Name: string
  readonly Description: string
  readonly ACLs: Readonly<Record<'PolicyDefaults' | 'RoleDefaults', readonly never[]>> | undefined
  readonly Meta: Readonly<Record<string, string>> | undefined
  readonly MaxBytes: number
  /** Omitted unless it is set. */
  readonly Production: boolean | undefined
  readonly Usage: UsageJson | undefined
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

type UsageJson = Readonly<
  Record<'Bytes' | 'LimitBytes' | 'Keys' | 'Services' | 'Instances' | 'Sessions' | 'Nodes', number>
> & { readonly Peers: readonly PeerJson[] | undefined }

/** A peering that is lost with its namespace. */
export interface PeerJson {
  /** That of the namespace at its other end, or else the peer's. */
  readonly Name: string
  /** The peer takes services from this namespace. */
  readonly Takes: boolean
}

export function namespaceJson(
  record: NamespaceRecord,
  usage?: NamespaceUsage,
  peers: readonly PeerJson[] = [],
): NamespaceJson {
  return {
    Name: record.name,
    Description: record.description,
    ACLs: record.echoesAcls ? { PolicyDefaults: [], RoleDefaults: [] } : undefined,
    Meta: record.meta,
    MaxBytes: record.maxBytes,
    Production: record.isProduction,
    Usage: usage && { ...usageJson(usage, record.name), Peers: peers.length > 0 ? peers : undefined },
    CreateIndex: record.createIndex,
    ModifyIndex: record.modifyIndex,
  }
}

function usageJson({ state, usedBytes, limitBytes }: NamespaceUsage, name: string): Omit<UsageJson, 'Peers'> {
  const { keys, services, instances, nodes } = state.sizes()
  return {
    Bytes: usedBytes,
    LimitBytes: name === defaultNamespace || limitBytes === Infinity ? 0 : limitBytes,
    Keys: keys,
    Services: services,
    Instances: instances,
    Sessions: state.copySessions().sessions.size,
    Nodes: nodes,
  }
}

const descriptionLengthMax = 1_024

const readBody = decode.object({
  Name: decode.text,
  Description: decode.text,
  Meta: decode.dictionary(decode.text),
  MaxBytes: decode.optional(decode.count),
  Production: decode.optional(decode.flag),
  ACLs: decode.optional(
    decode.object(
      decode.each(
        decode.list(decode.ignored),
        'PolicyDefaults',
        'RoleDefaults',
        'policy_defaults',
        'role_defaults',
      ),
    ),
  ),
  Partition: decode.onlyDefault,
  ...decode.each(decode.ignored, 'Usage', 'DeletedAt', 'CreateIndex', 'ModifyIndex'),
})

/** `nameInPath` is empty for a creation. */
export function putCommandOf(body: Buffer, nameInPath: string): PutNamespaceCommand {
  const {
    Name,
    Description: description,
    Meta: meta,
    MaxBytes: maxBytes,
    Production: isProduction,
    ACLs,
  } = decode.decodeBody(body, readBody)
  const name = nameInPath || Name
  requireValidName(name)
  if (Name !== '' && Name !== name)
    throw badRequest(
      `Name ${JSON.stringify(Name.slice(0, 80))} differs from "${name}" in the path; a namespace cannot be renamed`,
    )
  if (description.length > descriptionLengthMax)
    throw badRequest(`Description has ${description.length} characters; use at most ${descriptionLengthMax}`)
  if (Object.values(ACLs ?? {}).some((links) => links.length > 0)) {
    const reason = `PolicyDefaults and RoleDefaults are not supported, because tokens belong to no namespace; give them a policy with a block namespace "${name}" { … } instead`
    throw failure('namespace.unsupported', { reason })
  }
  checkMeta(Object.entries(meta ?? {}))
  if (maxBytes) checkLimit(name, maxBytes)
  const data = { name, description, meta, echoesAcls: ACLs !== undefined }
  const command = { type: 'put-namespace', data, maxBytes, mustExist: nameInPath !== '' } as const
  return isProduction === undefined ? command : { ...command, isProduction }
}

function checkMeta(pairs: readonly (readonly [string, string])[]): void {
  if (pairs.length > metadataPairsMax)
    throw badRequest(`Meta has ${pairs.length} pairs; use at most ${metadataPairsMax}`)
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault !== undefined) throw badRequest(`Meta ${JSON.stringify(key.slice(0, 80))}: ${fault}`)
  }
}

function checkLimit(name: string, maxBytes: number): void {
  if (name === defaultNamespace)
    throw badRequest(
      'MaxBytes: the namespace default has no limit of its own; set limits.state_max_size instead',
    )
  if (maxBytes < MiB || !Number.isSafeInteger(maxBytes))
    throw badRequest(`MaxBytes cannot be ${maxBytes}; use at least ${MiB}, or 0 for a quarter of the quota`)
}
