/** `translate_wan_addrs`: responses about another datacenter contain addresses that are reachable from here. */
import { buffer } from 'node:stream/consumers'
import { isStreamedText, replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { elsewhere } from '../remote-datacenter.ts'

interface TaggedAddress {
  readonly Address: string
  readonly Port?: number
}

type Tagged = Readonly<Record<string, string | TaggedAddress>> | null | undefined

/** Wraps a handler to translate the addresses. `here` is the datacenter of this agent. */
export function withWanAddresses(handler: ClassifiedHandler, here: string): ClassifiedHandler {
  return async (request) => {
    const { hasAddresses } = request.route
    const isRemote = hasAddresses && elsewhere(request, here) !== undefined
    const reply = isRemote ? await collected(await handler(request)) : await handler(request)
    const isMeant = hasAddresses && isJson(reply) && originOf(request, reply, here) !== here
    const body = isMeant ? translate(reply.body) : reply.body
    return { ...reply, headers: { ...reply.headers, 'X-Consul-Translate-Addresses': 'true' }, body }
  }
}

/** Other agents stream long replies, but translating needs the whole text. */
async function collected(reply: ApiReply): Promise<ApiReply> {
  const { stream, headers: all, ...rest } = reply
  const { 'Content-Length': _length, 'Transfer-Encoding': _encoding, ...headers } = all
  if (!stream || !isStreamedText(reply)) return reply
  return buffer(stream).then((body) => ({ ...rest, headers, body }), replyOf)
}

/** The datacenter in which the rows were found. */
function originOf(request: ClassifiedRequest, { body }: ApiReply, here: string): string {
  const named = request.route.datacenterInReply?.(body)
  return named || (elsewhere(request, here) ?? here)
}

/** False for a stream: those that were not collected are about this datacenter. */
function isJson({ status, headers, stream }: ApiReply): boolean {
  return status === 200 && headers['Content-Type'] === 'application/json' && !stream
}

function translate(body: Buffer): Buffer {
  return Buffer.from(JSON.stringify(JSON.parse(body.toString(), (_, value) => reachable(value))))
}

/**
 * Translates nodes, services, and rows that combine both. Fields that a tag does not have are unchanged; most have no
 * port.
 */
function reachable(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  const { TaggedAddresses, ServiceTaggedAddresses } = value as Record<string, Tagged>
  const own = placeOf(TaggedAddresses?.['wan'])
  const service = placeOf(ServiceTaggedAddresses?.['wan'])
  return Object.assign(
    value,
    own.Address && { Address: own.Address },
    own.Port && { Port: own.Port },
    service.Address && { ServiceAddress: service.Address },
    service.Port && { ServicePort: service.Port },
  )
}

/** Tagged addresses of nodes are strings, those of services are objects. */
function placeOf(tagged: string | TaggedAddress | undefined): Partial<TaggedAddress> {
  return typeof tagged === 'string' ? { Address: tagged } : (tagged ?? {})
}
