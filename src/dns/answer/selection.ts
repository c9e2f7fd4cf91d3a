/** Which instances and addresses a query selects. */
import type { Instance } from '../directory/directory.ts'
import { recordType } from './message.ts'
import { findPort, portInTag } from './named-ports.ts'
import type { ServiceName } from './subject.ts'
import { weightsOf, type Weights } from './weights.ts'

/** Returns the items that the addresses have, and their weights if these matter. */
export function choiceOf<T>(
  addresses: readonly string[],
  weightByAddress: ReadonlyMap<string, number> | undefined,
  itemOf: (address: string, at: number) => T | undefined,
): { items: T[]; weights: Weights<T> | undefined } {
  const items: T[] = []
  const weights: number[] = []
  addresses.forEach((address, at) => {
    const item = itemOf(address, at)
    if (item === undefined) return
    items.push(item)
    if (weightByAddress) weights.push(weightByAddress.get(address) as number)
  })
  return { items, weights: weightsOf(items, weights) }
}

export function hasTag({ service }: Instance, isWanted: (tag: string) => boolean): boolean {
  return service.tags.some((each) => isWanted(each.toLowerCase()))
}

interface Selection {
  /** The instance has the tag, or the port that the tag names. */
  readonly matchesTag: (instance: Instance) => boolean
  readonly isWanted: (instance: Instance) => boolean
  /** The instance has a name below this one. */
  readonly isBelow: (instance: Instance) => boolean
  /** The name of the port for SRV records. */
  readonly port: string | undefined
}

export function selectionOf({ tag, port }: ServiceName): Selection {
  const wanted = tag.toLowerCase()
  const tagPort = portInTag(wanted)
  const matchesTag = (each: Instance): boolean =>
    tag === '' || hasTag(each, (own) => own === wanted) || findPort(each, tagPort) !== undefined
  return {
    matchesTag,
    isWanted: (each) => matchesTag(each) && (port === undefined || findPort(each, port) !== undefined),
    isBelow: (each) => tag !== '' && hasNamesBelow(each, wanted),
    port: port ?? tagPort,
  }
}

function hasNamesBelow(instance: Instance, tag: string): boolean {
  if (tag === 'port' && instance.service.ports) return true
  return hasTag(instance, (own) => own.endsWith(`.${tag}`))
}

export function isAddressType(type: number): boolean {
  return type === recordType.a || type === recordType.aaaa || type === recordType.any
}

export function fits(ip: Buffer, type: number): boolean {
  return type === recordType.any || type === (ip.length === 4 ? recordType.a : recordType.aaaa)
}
