/** A node in requests and responses. The writers are hand-written for speed, and a test compares them with the record. */
import { object } from '../records/decode.ts'
import { nodeFields as declared, type NodeData, type NodeRecord } from '../records/node.ts'
import { bodyFields, fromBody } from '../records/record.ts'

/** The fields of a node in a request. */
export const nodeFields = bodyFields(declared)
export const nodeOf = fromBody(declared)

const readBody = object(nodeFields)

/** Undefined if there is no node. */
export function readNode(json: unknown): NodeData | undefined {
  const node = nodeOf(readBody(json))
  return node.name === '' ? undefined : node
}

function addressJson(node: NodeData, datacenter: string): object {
  return {
    ID: node.id,
    Node: node.name,
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: node.taggedAddresses ?? null,
  }
}

export function nodeJson(node: NodeRecord, datacenter: string): object {
  return {
    ...addressJson(node, datacenter),
    Meta: node.meta ?? null,
    CreateIndex: node.createIndex,
    ModifyIndex: node.modifyIndex,
  }
}

/** A node in one object with other records: in a registration, and in a row of `/v1/catalog/service/:name`. */
export function outerNodeJson(node: NodeData, datacenter: string): object {
  return { ...addressJson(node, datacenter), NodeMeta: node.meta ?? null }
}
