/**
 * Finds credentials for auto-join and backups: from the options, the environment, a profile or the host, in that order, like the
 * AWS tools. A source that is configured but unusable is an error, because the next source would be a different identity.
 */
import { readFile } from 'node:fs/promises'
import { XMLParser } from 'fast-xml-parser'
import type { CloudSearch } from '../config/clouds.ts'
import { textFrom, type CloudContext } from './ask.ts'
import { fromContainer, fromInstance } from './aws-host.ts'
import { readProfiles, type Profile, type Profiles } from './aws-profiles.ts'
import { complete, endpointOf, signed, type AwsCredentials } from './aws-request.ts'
import { jsonFromProgram } from './credential-program.ts'
import { system } from '../system/system.ts'

interface Context {
  readonly region: string
  readonly cloud: CloudContext
}

/** Temporary credentials are requested each time, so expired ones are never used again. */
export async function credentialsFor(
  options: CloudSearch['options'],
  region: string,
  cloud: CloudContext,
): Promise<AwsCredentials> {
  const context = { region, cloud }
  return (
    complete(options['access_key_id'], options['secret_access_key'], options['session_token']) ??
    fromEnvironment(cloud) ??
    (await fromWebIdentity(context)) ??
    (await fromChosenProfile(context)) ??
    (await fromContainer(cloud)) ??
    (await fromInstance(cloud))
  )
}

function fromEnvironment({ environment }: CloudContext): AwsCredentials | undefined {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = environment
  return complete(AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN)
}

/** For Kubernetes service accounts that have an IAM role. */
async function fromWebIdentity(context: Context): Promise<AwsCredentials | undefined> {
  const { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN, AWS_ROLE_SESSION_NAME } = context.cloud.environment
  if (!file) return undefined
  if (!AWS_ROLE_ARN) throw new Error('AWS_WEB_IDENTITY_TOKEN_FILE is set; set AWS_ROLE_ARN too')
  return assumeRole({ role_arn: AWS_ROLE_ARN, role_session_name: AWS_ROLE_SESSION_NAME }, file, context)
}

/** Undefined if the profile defines no credentials, or if no profile was selected and there is no default profile. */
async function fromChosenProfile(context: Context): Promise<AwsCredentials | undefined> {
  const { AWS_PROFILE, AWS_DEFAULT_PROFILE } = context.cloud.environment
  const name = AWS_PROFILE || AWS_DEFAULT_PROFILE || 'default'
  const profiles = await readProfiles(context.cloud)
  if (name === 'default' && !profiles.byName.has(name)) return undefined
  return fromProfile(name, [], { ...context, profiles })
}

interface ProfileContext extends Context {
  readonly profiles: Profiles
}

/** `dependents`: the profiles that need this one to assume their role. */
async function fromProfile(
  name: string,
  dependents: readonly string[],
  context: ProfileContext,
): Promise<AwsCredentials | undefined> {
  const fail = (reason: string): never => {
    throw new Error(`the AWS profile "${name}" ${reason}`)
  }
  const profile = context.profiles.byName.get(name) ?? fail(`is not in ${context.profiles.files}`)
  const { aws_access_key_id: id, aws_secret_access_key: secret, role_arn: role, credential_process } = profile
  const keys = complete(id, secret, profile['aws_session_token'])
  if (!keys && (id || secret)) fail('needs both aws_access_key_id and aws_secret_access_key')
  // A source profile's keys end the chain, so a profile can be its own source.
  if (keys && (dependents.length > 0 || !(profile['source_profile'] || profile['credential_source'])))
    return keys
  if (dependents.includes(name)) fail('is its own source_profile, and has no keys')
  if (role) {
    if (profile['mfa_serial'])
      fail('requires an MFA code, which the agent cannot prompt for; use another profile')
    const source =
      profile['web_identity_token_file'] ||
      (await sourceOf(profile, [...dependents, name], context)) ||
      fail('has role_arn, but no credentials from source_profile or credential_source')
    return assumeRole(profile, source, context)
  }
  if (credential_process) return fromProcess(name, credential_process, context.cloud)
  if (profile['sso_session'] || profile['sso_start_url'] || profile['login_session']) {
    fail(
      'needs a login, which is not supported; use credential_process with "aws configure export-credentials"',
    )
  }
  const orphan = ['source_profile', 'credential_source', 'web_identity_token_file'].find(
    (key) => profile[key],
  )
  return orphan === undefined ? undefined : fail(`has ${orphan}, but no role_arn`)
}

async function sourceOf(
  { source_profile: name, credential_source: source }: Profile,
  dependents: readonly string[],
  context: ProfileContext,
): Promise<AwsCredentials | undefined> {
  if (name) return fromProfile(name, dependents, context)
  if (source === 'Environment') return fromEnvironment(context.cloud)
  if (source === 'EcsContainer') return fromContainer(context.cloud)
  return source === 'Ec2InstanceMetadata' ? fromInstance(context.cloud) : undefined
}

type Issued = Readonly<Record<string, string | undefined>>

function credentialsIn(
  { AccessKeyId, SecretAccessKey, SessionToken }: Issued,
  issuer: string,
): AwsCredentials {
  const found = complete(AccessKeyId, SecretAccessKey, SessionToken)
  if (!found) throw new Error(`${issuer} returned no credentials`)
  return found
}

async function fromProcess(
  profile: string,
  line: string,
  { environment }: CloudContext,
): Promise<AwsCredentials> {
  const name = `credential_process of the AWS profile "${profile}"`
  // AWS ignores $SHELL.
  const [command, ...args] = system.programs.shell(line, {})
  return credentialsIn(await jsonFromProgram({ name, command, args, environment }), name)
}

type StsResponse = Readonly<Record<string, Readonly<Record<string, { readonly Credentials?: Issued }>>>>

/** `source`: the credentials that may assume the role, or the file with the token of a web identity. */
async function assumeRole(
  { role_arn = '', role_session_name, external_id, duration_seconds }: Profile,
  source: AwsCredentials | string,
  { region, cloud }: Context,
): Promise<AwsCredentials> {
  const isWeb = typeof source === 'string'
  const action = isWeb ? 'AssumeRoleWithWebIdentity' : 'AssumeRole'
  const request = {
    url: endpointOf('sts', region, cloud),
    method: 'POST',
    headers: { 'Content-Type': 'application/x-www-form-urlencoded' },
    body: new URLSearchParams({
      Action: action,
      Version: '2011-06-15',
      RoleArn: role_arn,
      RoleSessionName: role_session_name || 'proconsul',
      ...(duration_seconds && { DurationSeconds: duration_seconds }),
      ...(isWeb
        ? { WebIdentityToken: (await readFile(source, 'utf8')).trim() }
        : external_id && { ExternalId: external_id }),
    }).toString(),
  }
  const sent = isWeb ? request : await signed(request, { service: 'sts', region, credentials: source })
  const response = new XMLParser({ parseTagValue: false }).parse(await textFrom(cloud, sent)) as StsResponse
  const issued = response[`${action}Response`]?.[`${action}Result`]?.Credentials
  return credentialsIn(issued ?? {}, `STS (role ${role_arn})`)
}
