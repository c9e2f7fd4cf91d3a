/**
 * Lets address templates see interfaces without a carrier. After a reboot, docker0 has none until the first container
 * starts, and an agent that omitted it would never serve those containers. Only the parts of a template that select
 * nothing see these interfaces, so an unplugged one never displaces an address that works. Pure.
 */
import { expand, type Expansion } from './address-template.ts'
import { isOnContainerBridge, type Host, type HostAddress } from './host.ts'

/** `own`: the one address that an agent or a gateway binds or advertises. `list`: any number of addresses. */
export type AddressUse = 'own' | 'list'

/** Throws an error with an explanation if the template is invalid. */
export function fillIn(template: string, host: Host, use: AddressUse = 'list'): Expansion {
  const active = attempt(template, host, host.addresses)
  let best = active
  if (!isComplete(active, use)) {
    for (const idle of idleCandidates(template, host, use)) {
      const wider = attempt(template, host, [...host.addresses, ...idle])
      if (!(wider instanceof Error)) best = best instanceof Error ? wider : fillGaps(best, wider)
    }
  }
  if (best instanceof Error) throw best
  return { text: textOf(best), emptyParts: best.flatMap(({ emptyParts }) => emptyParts) }
}

/** A valid template can fail too, if it takes an index of a list that is too short. */
type Attempt = readonly Expansion[] | Error

function attempt(template: string, { name, defaultRoute }: Host, addresses: readonly HostAddress[]): Attempt {
  try {
    return expand(template, { name, defaultRoute, addresses })
  } catch (error) {
    return error as Error
  }
}

const textOf = (parts: readonly Expansion[]): string => parts.map(({ text }) => text).join('')
const wordsOf = (text: string): readonly string[] => text.match(/\S+/g) ?? []

/** Two parts of which only one selects something are a way to write alternatives, so one address is enough for `own`. */
function isComplete(parts: Attempt, use: AddressUse): boolean {
  if (parts instanceof Error) return false
  if (parts.every(({ emptyParts }) => emptyParts.length === 0)) return true
  return use === 'own' && wordsOf(textOf(parts)).some((word) => !/^:\d+$/.test(word))
}

/**
 * The sets of idle addresses to try, in order. Before DHCP has answered, docker0 may be the only interface with a
 * private address. No other host can reach it, so it never becomes an agent's own address unless the template names it.
 */
function idleCandidates(template: string, host: Host, use: AddressUse): readonly (readonly HostAddress[])[] {
  const idle = host.idleAddresses ?? []
  const preferred = idle.filter((each) => !isOnContainerBridge(each) || isNamed(each, template, host))
  return use === 'own' ? [preferred] : [preferred, idle]
}

/** A template names an interface if it selects it, but would not if the interface had no name. */
function isNamed(address: HostAddress, template: string, host: Host): boolean {
  const selects = (on: string): boolean => {
    const parts = attempt(template, host, [{ ...address, on }])
    return !(parts instanceof Error) && textOf(parts).includes(address.ip)
  }
  return selects(address.on) && !selects('')
}

function fillGaps(parts: readonly Expansion[], wider: readonly Expansion[]): readonly Expansion[] {
  return parts.map((part, at) => {
    const other = wider[at] as Expansion
    const keepsAll = wordsOf(part.text).every((word) => wordsOf(other.text).includes(word))
    return other.emptyParts.length < part.emptyParts.length && keepsAll ? other : part
  })
}
