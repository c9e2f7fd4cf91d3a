/** The text of an invitation: what a new host needs to find, recognise and convince a server. */
import { X509Certificate } from 'node:crypto'
import { fromCheckedText, toCheckedText } from './checked-text.ts'

export const invitationPrefix = 'pci1_'

/** What the certificates of servers name. */
export interface Place {
  readonly datacenter: string
  readonly domain: string
}

export interface Invitation extends Place {
  readonly id: string
  readonly secret: string
  readonly cluster: string
  /** `host:port` of server ports. */
  readonly servers: readonly string[]
  /** The certificate of the servers' authority, in PEM. */
  readonly authority: string
}

/** A line of JSON, followed by the certificate in DER. */
export function formatInvitation({ authority, ...fields }: Invitation): string {
  const line = Buffer.from(`${JSON.stringify(fields)}\n`)
  return toCheckedText(invitationPrefix, Buffer.concat([line, new X509Certificate(authority).raw]))
}

/** Undefined unless the text is a whole invitation. Mail and chat programs wrap it, so white space is ignored. */
export function parseInvitation(text: string): Invitation | undefined {
  const bytes = fromCheckedText(invitationPrefix, text.replaceAll(/\s/g, ''))
  if (!bytes) return undefined
  const end = bytes.indexOf('\n')
  const fields = JSON.parse(bytes.toString('utf8', 0, end)) as Omit<Invitation, 'authority'>
  return { ...fields, authority: new X509Certificate(bytes.subarray(end + 1)).toString() }
}
