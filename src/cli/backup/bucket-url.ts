import { isIP } from 'node:net'
import { publicEndpointOf } from '../../cloud/aws-request.ts'
import { CliError } from '../cli-error.ts'

export interface BucketFlags {
  readonly bucket: string
  readonly region: string
  /** Default: the AWS endpoint for the region. */
  readonly endpoint: string | undefined
  /** Puts the bucket in the URL path instead of the host name. */
  readonly pathStyle: boolean
}

/** Ends with a slash. Throws a `CliError` if the flags are invalid. */
export function bucketUrl({ bucket, region, endpoint, pathStyle }: BucketFlags): string {
  if (!/^\w[\w.-]*$/.test(bucket)) {
    throw new CliError(`-aws-s3-bucket=${bucket}: expected only the name of a bucket, such as backups`)
  }
  const text = endpoint ?? publicEndpointOf('s3', region)
  const url = URL.parse(text.includes('://') ? text : `https://${text}`)
  if (!url || !/^https?:$/.test(url.protocol)) {
    throw new CliError(`-aws-s3-endpoint=${text}: expected a URL such as https://s3.example.org`)
  }
  const path = url.pathname.replace(/\/$/, '')
  // A wildcard certificate covers one label, so not a name with dots.
  const label = url.protocol === 'https:' ? /^[a-z\d-]+$/ : /^[a-z\d.-]+$/
  const fitsInHost = label.test(bucket) && !isIP(url.hostname.replaceAll(/[[\]]/g, ''))
  return pathStyle || !fitsInHost
    ? `${url.origin}${path}/${bucket}/`
    : `${url.protocol}//${bucket}.${url.host}${path}/`
}
