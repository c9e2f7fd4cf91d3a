/** The role and the region of this instance or container. */
import { jsonFrom, StatusError, textFrom, type CloudContext } from './ask.ts'
import { issuedBy, type AwsCredentials, type Settings } from './aws-request.ts'
import { readCredential } from './credential-file.ts'

/** These services are local, so a response that takes longer than this was dropped. */
const localTimeoutMs = 2_000

/** The SDK uses no proxy here, and plain HTTP only for loopback and the addresses of ECS and EKS. */
export async function fromContainer({ environment }: CloudContext): Promise<AwsCredentials | undefined> {
  const {
    AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: path = '',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: url = '',
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: fixed = '',
  } = environment
  if (!url && !path) {
    if (!file && !fixed) return undefined
    throw new Error("a container's authorization token is set; set AWS_CONTAINER_CREDENTIALS_FULL_URI too")
  }
  const { fromHttp } = await import('@aws-sdk/credential-provider-http')
  try {
    // Empty values keep it from reading `process.env`.
    return await fromHttp({
      awsContainerCredentialsFullUri: url,
      awsContainerCredentialsRelativeUri: url ? '' : path,
      awsContainerAuthorizationToken: file ? await readCredential('its token', file) : fixed,
      awsContainerAuthorizationTokenFile: '',
      timeout: localTimeoutMs,
    })()
  } catch (error) {
    const variable = `AWS_CONTAINER_CREDENTIALS_${url ? 'FULL' : 'RELATIVE'}_URI`
    throw new Error(`the container's role (${variable}): ${(error as Error).message}`, { cause: error })
  }
}

/** The SDK's provider cannot read the region, and would use a proxy that an embedding application has set for `node:http`. */
export async function fromInstance(cloud: CloudContext): Promise<AwsCredentials> {
  const read = await openMetadata(cloud, 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE')
  const path = '/latest/meta-data/iam/security-credentials/'
  const [role = ''] = (await read(path)).split('\n')
  return issuedBy('the IAM role of this host', JSON.parse(await read(path + role.trim())) as Settings)
}

export async function regionFor(cloud: CloudContext): Promise<string> {
  const { ECS_CONTAINER_METADATA_URI_V4: task } = cloud.environment
  if (task) {
    const { TaskARN } = await jsonFrom<{ TaskARN?: string }>(cloud, { url: `${task}/task`, isDirect: true })
    const region = TaskARN?.split(':')[3]
    if (region) return region
  }
  const read = await openMetadata(cloud, 'set the region option')
  const identity = await read('/latest/dynamic/instance-identity/document')
  const { region } = JSON.parse(identity) as { readonly region?: string }
  if (!region) throw new Error('the region of this host is unknown; set the region option')
  return region
}

/** Returns a function that reads a path of the metadata service. `remedy`: how to do without that service. */
async function openMetadata(cloud: CloudContext, remedy: string): Promise<(path: string) => Promise<string>> {
  const { AWS_EC2_METADATA_DISABLED: disabled, AWS_EC2_METADATA_SERVICE_ENDPOINT: own } = cloud.environment
  if (disabled?.toLowerCase() === 'true') throw new Error(`${remedy}: AWS_EC2_METADATA_DISABLED is set`)
  const endpoint = (own ?? 'http://169.254.169.254').replace(/\/$/, '')
  const token = await tokenFrom(endpoint, cloud)
  const headers = token === undefined ? {} : { 'X-aws-ec2-metadata-token': token }
  return (path) =>
    textFrom(cloud, { url: endpoint + path, headers, isDirect: true }).catch((error: Error) => {
      const needsToken = token === undefined && error instanceof StatusError && error.status === 401
      const advice = needsToken ? "for a container, raise the instance's hop limit to 2" : remedy
      error.message = `the AWS metadata service: ${error.message}; ${advice}`
      throw error
    })
}

/** Returns undefined to fall back to IMDSv1. With a hop limit of 1, the token never reaches a container on a bridge network. */
async function tokenFrom(endpoint: string, cloud: CloudContext): Promise<string | undefined> {
  try {
    return await textFrom(cloud, {
      url: `${endpoint}/latest/api/token`,
      method: 'PUT',
      headers: { 'X-aws-ec2-metadata-token-ttl-seconds': '60' },
      isDirect: true,
      timeoutMs: localTimeoutMs,
    })
  } catch (error) {
    const isForbidden = cloud.environment['AWS_EC2_METADATA_V1_DISABLED']?.toLowerCase() === 'true'
    if (isForbidden || (error instanceof StatusError && ![403, 404, 405].includes(error.status))) throw error
    return undefined
  }
}
