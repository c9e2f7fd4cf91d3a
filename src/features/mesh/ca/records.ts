/** The CA's response formats. `roots.fromJson(json)` parses a response, and `roots.toJson(value)` writes it. */
import { field, record } from '../../../records/record.ts'
import {
  count,
  flag,
  list,
  number,
  text,
  texts,
  time,
  type Type,
  type TypeOf,
} from '../../../records/types.ts'

/** Milliseconds since 1970. Certificates always have both of their times. */
const moment: Type<number> = {
  ...time,
  read: (value) => time.read(value) ?? 0,
  fromJson: (value, at) => time.fromJson(value, at) ?? 0,
}

/** Unlike `stamps`, these are also read from JSON. */
const indexes = { createIndex: field('CreateIndex', count), modifyIndex: field('ModifyIndex', count) }

export const rootFields = {
  /** SHA-1 of the certificate, as `aa:bb:…`. */
  id: field('ID', text),
  name: field('Name', text),
  serialNumber: field('SerialNumber', count),
  /** The key that signs leaves in this datacenter. Each leaf has it as its authority key identifier. */
  signingKeyId: field('SigningKeyID', text),
  /** The trust domain without `.consul`. */
  externalTrustDomain: field('ExternalTrustDomain', text),
  notBeforeMs: field('NotBefore', moment),
  notAfterMs: field('NotAfter', moment),
  /** The root certificate in PEM. */
  rootCert: field('RootCert', text),
  /** The intermediates in PEM. Leaf certificates already include the ones they need. */
  intermediateCerts: field('IntermediateCerts', texts, { empty: 'null' }),
  active: field('Active', flag),
  privateKeyType: field('PrivateKeyType', text),
  privateKeyBits: field('PrivateKeyBits', number),
}

/** The `Name` of a root whose key is in Vault, here and in Consul. */
export const vaultRootName = 'Vault CA Primary Cert'

export const root = record({ ...rootFields, ...indexes })
export interface Root extends TypeOf<typeof root> {}

/** `GET /v1/agent/connect/ca/roots`. Trust all of `roots`, not only the active one. */
export const roots = record({
  activeRootId: field('ActiveRootID', text),
  /** Such as `11111111-2222-3333-4444-555555555555.consul`. */
  trustDomain: field('TrustDomain', text),
  roots: field('Roots', list(root)),
})
export interface Roots extends TypeOf<typeof roots> {}

/** The leaf certificate from `GET /v1/agent/connect/ca/leaf/NAME`. An ingress gateway adds `?dns-san=NAME` for each of its hosts. */
export const leaf = record({
  /** In colon-separated hex, such as `0a:1b`. */
  serialNumber: field('SerialNumber', text),
  /** The leaf, followed by the certificates between it and the roots. */
  certPem: field('CertPEM', text),
  /** Empty in the responses of servers, which never see the key. */
  privateKeyPem: field('PrivateKeyPEM', text, { empty: 'omitted' }),
  service: field('Service', text),
  serviceUri: field('ServiceURI', text),
  validAfterMs: field('ValidAfter', moment),
  validBeforeMs: field('ValidBefore', moment),
  ...indexes,
})
export interface Leaf extends TypeOf<typeof leaf> {}

const heldLeaf = record({
  service: field('Service', text),
  serialNumber: field('SerialNumber', text),
  validAfterMs: field('ValidAfter', moment),
  validBeforeMs: field('ValidBefore', moment),
  /** Why the last attempt to renew it failed, or empty. */
  problem: field('Problem', text),
})
export interface HeldLeaf extends TypeOf<typeof heldLeaf> {}

/** `GET /v1/agent/connect/ca/leaves`: the leaves that an agent holds, without their keys. */
export const heldLeaves = list(heldLeaf)

/** All roots in one PEM text, as TLS libraries and Envoy take them. */
export function trustedPem({ roots }: Pick<Roots, 'roots'>): string {
  return joinPem(roots.map(({ rootCert }) => rootCert))
}

export function joinPem(certificates: readonly string[]): string {
  return certificates.map((pem) => `${pem.trimEnd()}\n`).join('')
}

/** The certificate must fit into a handshake. */
export const dnsNamesMax = 1_000
const serviceNameMax = 1_024

/** Why no leaf can have this name; undefined if one can. */
export function serviceNameProblem(name: string): string | undefined {
  if (name === '' || name === '*') return `a leaf needs the name of one service, got ${JSON.stringify(name)}`
  if (name.length <= serviceNameMax) return undefined
  return `the name of a service in a leaf may have ${serviceNameMax} characters, and has ${name.length}`
}
