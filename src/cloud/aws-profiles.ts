/**
 * Chooses the source of a profile's credentials. The SDK's `fromIni` would skip half a key, ignore `AWS_EC2_METADATA_DISABLED`,
 * and run `credential_process` without a time limit and with the agent's own environment.
 */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseKnownFiles } from '@smithy/core/config'
import { decodeText } from '../formats/text.ts'
import { system } from '../system/system.ts'
import type { CloudContext } from './ask.ts'
import { fromContainer, fromInstance } from './aws-host.ts'
import { issuedBy, keysIn, keyVariables, type AwsCredentials, type Settings } from './aws-request.ts'
import { jsonFromProgram } from './credential-program.ts'

interface Context {
  readonly region: string
  readonly cloud: CloudContext
  readonly files: { readonly configFilepath: string; readonly filepath: string; readonly ignoreCache: true }
  readonly profiles: Readonly<Record<string, Settings>>
}

/** Undefined if the profile defines no credentials, or if no profile was selected and there is no default profile. */
export async function fromChosenProfile(
  region: string,
  cloud: CloudContext,
): Promise<AwsCredentials | undefined> {
  const name = cloud.environment['AWS_PROFILE'] || cloud.environment['AWS_DEFAULT_PROFILE'] || 'default'
  const files = {
    configFilepath: await readable('AWS_CONFIG_FILE', '.aws/config', cloud),
    filepath: await readable('AWS_SHARED_CREDENTIALS_FILE', '.aws/credentials', cloud),
    ignoreCache: true,
  } as const
  const profiles = await parseKnownFiles(files)
  if (name === 'default' && !profiles[name]) return undefined
  return fromProfile(name, [], { region, cloud, files, profiles })
}

/** A setting that decides the identity, in a form that the AWS CLI reads and the SDK skips. */
const withColon = /^[ \t]*((?:aws|credential|external|role|source|sso|web_identity)_\w+)[ \t]*:/im
/** The SDK skips this section too, and without a default profile the host's identity applies. */
const paddedDefault = /^[ \t]*\[(?!(?:profile )?default\])[ \t]*(?:profile[ \t]+)?default[ \t]*\]/m

/** The SDK takes a file that it cannot read or decode for an empty one. That is only right for a home directory that is closed to a service. */
async function readable(
  variable: string,
  usual: string,
  { environment, home }: CloudContext,
): Promise<string> {
  const file = environment[variable] || join(home, usual)
  if (!environment[variable] && !existsSync(file)) return file
  const bytes = await readFile(file).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`cannot read ${file} (${code}); check that file and its permissions, or ${variable}`)
  })
  try {
    const text = decodeText(bytes)
    if (paddedDefault.test(text)) throw new SyntaxError('write "[default]", without spaces')
    const [, skipped] = withColon.exec(text) ?? []
    if (skipped) throw new SyntaxError(`write "${skipped} = VALUE", without a colon`)
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error })
  }
  return file
}

/** `dependents`: the profiles that need this one to assume their role. */
async function fromProfile(
  name: string,
  dependents: readonly string[],
  context: Context,
): Promise<AwsCredentials | undefined> {
  const { region, cloud, files, profiles } = context
  const label = `the AWS profile "${name}"`
  const fail = (reason: string): never => {
    throw new Error(`${label} ${reason}`)
  }
  if (!profiles[name] && name.includes(' ')) fail('has a space in its name; rename it')
  const written =
    profiles[name] ??
    fail(`is not in ${files.configFilepath} or ${files.filepath}; add it, or correct its name`)
  // The AWS CLI ignores the case of these names.
  const profile = Object.fromEntries(
    Object.entries(written).map(([key, value]) => [key.toLowerCase(), value]),
  )
  const keys = keysIn(profile, ['aws_access_key_id', 'aws_secret_access_key', 'aws_session_token'], label)
  // A source profile's keys end the chain, so a profile can be its own source.
  if (keys && (dependents.length > 0 || !(profile['source_profile'] || profile['credential_source'])))
    return keys
  if (dependents.includes(name)) fail('is its own source_profile; give it keys, or another source')
  if (profile['mfa_serial'] && profile['role_arn']) fail('needs an MFA code; use another profile')
  if (profile['role_arn']) {
    const source =
      profile['web_identity_token_file'] ||
      (await sourceOf(profile, [...dependents, name], context)) ||
      fail('has role_arn, but no credentials; set source_profile or credential_source')
    return (await import('./aws-sdk.ts')).assumeRole(profile, source, region, cloud)
  }
  if (profile['credential_process']) return fromProcess(label, profile['credential_process'], cloud)
  if (Object.keys(profile).some((key) => key.startsWith('sso_')))
    return (await import('./aws-sdk.ts')).signOn({ ...files, profile: name }, cloud)
  if (profile['login_session'])
    fail('needs "aws login"; use credential_process with "aws configure export-credentials"')
  const orphan = ['source_profile', 'credential_source', 'web_identity_token_file'].find(
    (key) => profile[key],
  )
  return orphan === undefined ? undefined : fail(`has ${orphan}; set role_arn too`)
}

async function sourceOf(
  { source_profile: name, credential_source: source }: Settings,
  dependents: readonly string[],
  context: Context,
): Promise<AwsCredentials | undefined> {
  if (name) return fromProfile(name, dependents, context)
  if (source === 'Environment') return keysIn(context.cloud.environment, keyVariables)
  if (source === 'EcsContainer') return fromContainer(context.cloud)
  return source === 'Ec2InstanceMetadata' ? fromInstance(context.cloud) : undefined
}

async function fromProcess(
  label: string,
  line: string,
  { environment }: CloudContext,
): Promise<AwsCredentials> {
  const name = `credential_process of ${label}`
  // AWS ignores $SHELL.
  const [command, ...args] = system.programs.shell(line, {})
  return issuedBy(name, await jsonFromProgram({ name, command, args, environment }))
}
