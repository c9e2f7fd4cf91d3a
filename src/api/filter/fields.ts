/** The fields that filters can select, by endpoint, named and nested as in the JSON. */
import { check } from '../../records/check.ts'
import { node } from '../../records/node.ts'
import { service } from '../../records/service.ts'
import type { Shape } from '../../records/types.ts'

export type Field =
  | { readonly kind: 'text' | 'number' | 'flag' | 'texts' }
  /** Every name has a value of the kind `each`. */
  | { readonly kind: 'dictionary'; readonly each: Field }
  | { readonly kind: 'object' | 'rows'; readonly fields: Fields }

export type Fields = Readonly<Record<string, Field>>

const text: Field = { kind: 'text' }
const number: Field = { kind: 'number' }
const labels: Field = { kind: 'dictionary', each: text }

function object(fields: Fields): Field {
  return { kind: 'object', fields }
}

function rows(fields: Fields): Field {
  return { kind: 'rows', fields }
}

/** Undefined for what filters cannot compare. */
function fieldOf(shape: Shape): Field | undefined {
  if (shape.kind === 'text' || shape.kind === 'number' || shape.kind === 'flag') return { kind: shape.kind }
  if (shape.kind === 'object') return object(selectorsOf(shape))
  const each = 'item' in shape ? fieldOf(shape.item) : undefined
  if (shape.kind === 'dictionary') return each && { kind: 'dictionary', each }
  if (each?.kind === 'object') return rows(each.fields)
  return each?.kind === 'text' ? { kind: 'texts' } : undefined
}

/** Consul has no selectors for these fields. */
const hidden = new Set(['CreateIndex', 'ModifyIndex', 'Locality', 'Definition'])

export function selectorsOf(shape: Shape): Fields {
  const selectors = Object.entries(shape.kind === 'object' ? shape.fields : {}).flatMap(([name, each]) => {
    const field = hidden.has(name) ? undefined : fieldOf(each)
    return field ? [[name, field] as const] : []
  })
  return Object.fromEntries(selectors)
}

const ofNode: Fields = { ...selectorsOf(node.shape), PeerName: text }
const ofService: Fields = selectorsOf(service.shape)

export const nodeFields: Fields = { ...ofNode, Datacenter: text }

/** A service as listed by its node. */
export const serviceFields: Fields = { ...ofService, PeerName: text }

export const agentServiceFields: Fields = { ...serviceFields, Datacenter: text }

function renamed(fields: Fields, nameOf: (name: string) => string): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [nameOf(name), field]))
}

/** A row of `/v1/catalog/service/:name`. */
export const serviceNodeFields: Fields = {
  ...renamed(nodeFields, (name) => (name === 'Meta' ? 'NodeMeta' : name)),
  ...renamed(ofService, (name) => (name === 'Service' ? 'ServiceName' : `Service${name}`)),
}

export const checkFields: Fields = { ...selectorsOf(check.shape), ExposedPort: number, PeerName: text }

/** A row of `/v1/health/service/:name`. */
export const instanceFields: Fields = {
  Node: object(nodeFields),
  Service: object(serviceFields),
  Checks: rows(checkFields),
}

/** A node with its services and checks. */
export const nodeInfoFields: Fields = {
  ...ofNode,
  Services: rows(serviceFields),
  Checks: rows(checkFields),
}

export const memberFields: Fields = {
  Name: text,
  Addr: text,
  Port: number,
  Tags: labels,
  Status: number,
  ProtocolMin: number,
  ProtocolMax: number,
  ProtocolCur: number,
  DelegateMin: number,
  DelegateMax: number,
  DelegateCur: number,
}
