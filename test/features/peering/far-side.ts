/** Messages as a peer sends them. */
import { encode, instancePart, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import type { Frame } from '../../../src/gen/peering/Frame.ts'
import type { Instance } from '../../../src/gen/subscribe/Instance.ts'

interface Options {
  readonly status?: string
  readonly Node?: Instance['Node']
  readonly Service?: Instance['Service']
}

/** `NAME-NUMBER` on the node `nNUMBER`. */
export const instance = (
  name: string,
  number: number,
  { status = 'passing', Node, Service }: Options = {},
): Instance => ({
  Node: { Node: `n${number}`, Address: `10.9.${number >> 8}.${number & 255}`, Datacenter: 'far', ...Node },
  Service: { ID: `${name}-${number}`, Service: name, Port: 80, ...Service },
  Checks: [{ CheckID: 'overall', Status: status }],
})

export const instances = (name: string, from: number, count: number, options?: Options): Instance[] =>
  Array.from({ length: count }, (_, at) => instance(name, from + at, options))

export const serviceMessage = (all: readonly Instance[]): Buffer => Buffer.concat(all.map(instancePart))

export const resource = (type: string, id: string, value: Buffer): Frame => ({
  resource: { nonce: '1', type, id, content: { type, value }, operation: 1 },
})

export const service = (name: string, all: readonly Instance[]): Frame =>
  resource(resourceTypes.service, name, serviceMessage(all))

export const list = (...names: string[]): Frame =>
  resource(resourceTypes.list, 'exported-service-list', encode('Names', { names }))

export const subscriptions: readonly Frame[] = [resourceTypes.service, resourceTypes.list].map((type) => ({
  request: { type },
}))
