/** The SDK's providers that call STS or single sign-on. They use our client, so proxies and CAs apply. */
import { fromSSO } from '@aws-sdk/credential-provider-sso'
import { fromWebToken } from '@aws-sdk/credential-provider-web-identity'
import { getDefaultRoleAssumer } from '@aws-sdk/nested-clients/sts'
import { buildQueryString, HttpResponse, type HttpRequest } from '@smithy/core/protocols'
import { textFrom, type CloudContext } from './ask.ts'
import { ownEndpointOf, type AwsCredentials, type Settings } from './aws-request.ts'
import { readCredential } from './credential-file.ts'

function clientOf(cloud: CloudContext) {
  const handle = async (request: HttpRequest): Promise<{ response: HttpResponse }> => {
    const { protocol, hostname, port, path, query, method, headers, body } = request
    const search = buildQueryString(query)
    const url = `${protocol}//${hostname}${port ? `:${port}` : ''}${path}${search && `?${search}`}`
    const text = await textFrom(cloud, { url, method, headers, body: body as string })
    return { response: new HttpResponse({ statusCode: 200, body: Buffer.from(text) }) }
  }
  // Our callers retry. The mode `auto`, which the environment may select, would query the metadata service.
  return { requestHandler: { handle }, maxAttempts: 1, defaultsMode: 'standard' } as const
}

/** `source`: the credentials that may assume the role, or the file with the token of a web identity. */
export async function assumeRole(
  { role_arn: role = '', role_session_name, external_id, duration_seconds = '3600' }: Settings,
  source: AwsCredentials | string,
  region: string,
  cloud: CloudContext,
): Promise<AwsCredentials> {
  const endpoint = ownEndpointOf('sts', cloud)
  const clientConfig = { ...clientOf(cloud), region, ...(endpoint && { endpoint }) }
  const [name, seconds] = [role_session_name || 'proconsul', Number(duration_seconds)]
  if (typeof source !== 'string') {
    const wanted = { RoleArn: role, RoleSessionName: name, DurationSeconds: seconds, ExternalId: external_id }
    return getDefaultRoleAssumer(clientConfig)(source, wanted)
  }
  const wanted = { roleArn: role, roleSessionName: name, durationSeconds: seconds }
  const webIdentityToken = await readCredential('the web identity token', source)
  return fromWebToken({ ...wanted, webIdentityToken, clientConfig })()
}

/** Uses the session that `aws sso login` has stored. */
export function signOn(profile: Parameters<typeof fromSSO>[0], cloud: CloudContext): Promise<AwsCredentials> {
  return fromSSO({ ...profile, clientConfig: clientOf(cloud) })()
}
