/**
 * Chooses one source of credentials for auto-join and backups. A source that is configured but unusable is an error, because the
 * next one would be a different identity. The SDK's default chain would move on, and has another order.
 */
import type { CloudSearch } from '../config/clouds.ts'
import type { CloudContext } from './ask.ts'
import { fromContainer, fromInstance } from './aws-host.ts'
import { keysIn, keyVariables, type AwsCredentials } from './aws-request.ts'

/** Temporary credentials are requested each time, so expired ones are never used again. */
export async function credentialsFor(
  options: CloudSearch['options'],
  region: string,
  cloud: CloudContext,
): Promise<AwsCredentials> {
  return (
    keysIn(options, ['access_key_id', 'secret_access_key', 'session_token']) ??
    keysIn(cloud.environment, keyVariables) ??
    (await fromWebIdentity(region, cloud)) ??
    (await (await import('./aws-profiles.ts')).fromChosenProfile(region, cloud)) ??
    (await fromContainer(cloud)) ??
    (await fromInstance(cloud))
  )
}

/** For Kubernetes service accounts that have an IAM role. */
async function fromWebIdentity(region: string, cloud: CloudContext): Promise<AwsCredentials | undefined> {
  const { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN, AWS_ROLE_SESSION_NAME } = cloud.environment
  if (!file && !AWS_ROLE_ARN) return undefined
  if (!file) throw new Error('AWS_ROLE_ARN is set; set AWS_WEB_IDENTITY_TOKEN_FILE too, or neither')
  if (!AWS_ROLE_ARN) throw new Error('AWS_WEB_IDENTITY_TOKEN_FILE is set; set AWS_ROLE_ARN too, or neither')
  const { assumeRole } = await import('./aws-sdk.ts')
  return assumeRole({ role_arn: AWS_ROLE_ARN, role_session_name: AWS_ROLE_SESSION_NAME }, file, region, cloud)
}
