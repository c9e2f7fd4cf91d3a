/** Builds the URLs and signatures of AWS requests. */
import { AwsV4Signer } from 'aws4fetch'
import type { CloudRequest, CloudContext } from './ask.ts'

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

/** Undefined unless both parts of the key are there. */
export function complete(id?: string, secret?: string, token?: string): AwsCredentials | undefined {
  if (!id || !secret) return undefined
  return { accessKeyId: id, secretAccessKey: secret, ...(token && { sessionToken: token }) }
}

export function publicEndpointOf(service: string, region: string): string {
  return `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
}

export function endpointOf(service: string, region: string, { environment }: CloudContext): string {
  const { AWS_ENDPOINT_URL: general, [`AWS_ENDPOINT_URL_${service.toUpperCase()}`]: own } = environment
  return own || general || publicEndpointOf(service, region)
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
