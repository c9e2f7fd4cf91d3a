/** The keys, URLs and signatures of AWS requests. */
import { AwsV4Signer } from 'aws4fetch'
import type { CloudRequest, CloudContext } from './ask.ts'

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

export type Settings = Readonly<Record<string, string | undefined>>
type KeyNames = readonly [id: string, secret: string, token: string]

export const keyVariables: KeyNames = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN']

/** Undefined if no part of the key is set. Throws if only some are. */
export function keysIn(settings: Settings, names: KeyNames, owner?: string): AwsCredentials | undefined {
  const [id, secret, token] = names.map((name) => settings[name])
  if (id && secret) return { accessKeyId: id, secretAccessKey: secret, ...(token && { sessionToken: token }) }
  const given = names.find((name) => settings[name])
  if (given === undefined) return undefined
  const missing = names.slice(0, 2).filter((name) => !settings[name])
  throw new Error(
    `${given} is set${owner ? ` in ${owner}` : ''}; set ${missing.join(' and ')} too, or remove it`,
  )
}

/** Reads the JSON of a program, or of the metadata service, which has another name for the token. */
export function issuedBy(issuer: string, json: Settings): AwsCredentials {
  const token = json['Token'] ? 'Token' : 'SessionToken'
  const found = keysIn(json, ['AccessKeyId', 'SecretAccessKey', token], `the output of ${issuer}`)
  if (!found) throw new Error(`${issuer} returned no credentials`)
  return found
}

/** The partitions that are not below `amazonaws.com`, by the first word of their regions. */
const domains: Settings = { cn: 'amazonaws.com.cn', eusc: 'amazonaws.eu' }

export function publicEndpointOf(service: string, region: string): string {
  const [partition = ''] = region.split('-')
  return `https://${service}.${region}.${domains[partition] ?? 'amazonaws.com'}`
}

export function ownEndpointOf(service: string, { environment }: CloudContext): string | undefined {
  return (
    environment[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] || environment['AWS_ENDPOINT_URL'] || undefined
  )
}

interface Signer {
  readonly service: string
  readonly region: string
  readonly credentials: AwsCredentials
}

export async function signed(
  request: Required<Pick<CloudRequest, 'url' | 'method' | 'headers'>> & Pick<CloudRequest, 'body'>,
  { service, region, credentials }: Signer,
): Promise<CloudRequest> {
  const { headers, url } = await new AwsV4Signer({ ...request, ...credentials, service, region }).sign()
  return { ...request, url: url.href, headers: Object.fromEntries(headers) }
}
