/** A peering token: where the acceptor is, how to recognise it, and a secret that works once. Pure. */
import { X509Certificate } from 'node:crypto'
import { failure } from '../../../base/failure.ts'
import { parseAddress } from '../../../base/address.ts'
import { decodeBody } from '../../../records/decode.ts'
import { field, record, within } from '../../../records/record.ts'
import { text, texts, type TypeOf } from '../../../records/types.ts'

/** Newer releases of Consul add fields. */
const lenient = { unknown: 'ignored' } as const

const token = record(
  {
    roots: field('CA', texts),
    manualAddresses: field('ManualServerAddresses', texts),
    addresses: field('ServerAddresses', texts),
    serverName: field('ServerName', text),
    peerId: field('PeerID', text),
    secret: field('EstablishmentSecret', text),
    datacenter: field('Remote', within('Datacenter', text, lenient)),
  },
  lenient,
)

export type Token = TypeOf<typeof token>

const tokenLengthMax = 65_536
export const addressesMax = 64
const rootsMax = 16
const rootLengthMax = 16_384
/** For IDs, secrets, host names and the names of datacenters. */
export const fieldLengthMax = 256

/** Selects the peering and its certificate in the TLS handshake. */
export const serverNameOf = (id: string): string => `${id}.peering.proconsul`

export const encodeToken = (content: Token): string =>
  Buffer.from(JSON.stringify(token.toJson(content))).toString('base64')

/** Throws a failure, which quotes nothing of the token. */
export function decodeToken(encoded: string): Token {
  if (encoded.length > tokenLengthMax) throw invalid(`it is longer than ${tokenLengthMax} characters`)
  let content: Token
  try {
    content = decodeBody(Buffer.from(encoded, 'base64'), token.fromJson)
  } catch {
    throw invalid('it is cut off or damaged')
  }
  const fault = faultIn(content)
  if (fault) throw invalid(fault)
  return content
}

function faultIn(content: Token): string | undefined {
  const { roots, serverName, peerId, secret, datacenter, manualAddresses, addresses } = content
  if (roots.length === 0) return 'it has no CA, and peering without TLS is not supported'
  if (!areRoots(roots)) return 'its CA is not a certificate'
  if (!/^(?:[\w-]{1,63}\.)*[a-z][\w-]{0,62}$/i.test(serverName)) return 'its ServerName is not a host name'
  if (peerId === '' || secret === '') return 'it has no PeerID or no secret'
  if ([serverName, peerId, secret, datacenter].some(({ length }) => length > fieldLengthMax))
    return `a field is longer than ${fieldLengthMax} characters`
  if (addressesOf(content).length === 0 || ![manualAddresses, addresses].every(areAddresses))
    return `it needs 1 to ${addressesMax} addresses of the form HOST:PORT`
  return undefined
}

const invalid = (fault: string): Error =>
  failure('api.failed', {
    reason: `invalid peering token: ${fault}; pass the whole output of 'peering generate-token'`,
  })

/** The addresses that a dialer tries. */
export const addressesOf = (target: Pick<Token, 'manualAddresses' | 'addresses'>): readonly string[] =>
  target.manualAddresses.length > 0 ? target.manualAddresses : target.addresses

export const isAddress = (address: string): boolean =>
  address.length <= fieldLengthMax && /^[\w.:[\]%-]+$/.test(address) && !!parseAddress(address, 0)?.port

export const areAddresses = (all: readonly string[]): boolean =>
  all.length <= addressesMax && all.every(isAddress)

export const areRoots = (all: readonly string[]): boolean =>
  all.length > 0 && all.length <= rootsMax && all.every(isCertificate)

function isCertificate(pem: string): boolean {
  try {
    return pem.length <= rootLengthMax && new X509Certificate(pem).raw.length > 0
  } catch {
    return false
  }
}
