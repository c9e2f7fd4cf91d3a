/** Discovers Google Compute Engine instances by network tag or label. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { importPKCS8, SignJWT } from 'jose'
import { compilePattern } from '../formats/pattern.ts'
import { jsonFrom, textFrom, type CloudContext, type CloudRequest } from './ask.ts'
import { readCredential } from './credential-file.ts'
import type { FindAddresses } from './discover.ts'
import { system } from '../system/system.ts'

interface Page {
  readonly items?: Readonly<Record<string, { readonly instances?: readonly Instance[] }>>
  readonly nextPageToken?: string
}

interface Instance {
  readonly networkInterfaces?: readonly { readonly networkIP?: string }[]
  readonly tags?: { readonly items?: readonly string[] }
}

export const findAddresses: FindAddresses = async (options, cloud) => {
  const { endpoint = 'https://compute.googleapis.com', zone_pattern: zones = '.*' } = options
  const project = options['project_name'] ?? (await metadata(cloud, 'project/project-id'))
  const headers = { Authorization: `Bearer ${await accessToken(options['credentials_file'], cloud)}` }
  const isWanted = compilePattern(`^zones/(?:${zones})$`)
  const url = `${endpoint}/compute/v1/projects/${encodeURIComponent(project)}/aggregated/instances`
  const list = async (
    filters: readonly string[],
    matches: (instance: Instance) => boolean = () => true,
  ): Promise<string[]> => {
    const found: string[] = []
    for await (const [zone, instance] of instancesAt(cloud, { url, headers }, filters.join(' AND '))) {
      const address = instance.networkInterfaces?.[0]?.networkIP
      if (address && isWanted.foundIn(zone) && matches(instance)) found.push(address)
    }
    return found
  }
  const { tag_value: tag, label_key, label_value } = options
  const byLabel = label_key ? [`(labels.${label_key}=${JSON.stringify(label_value)})`] : []
  if (!tag) return list(byLabel)
  // Users report that Google's API cannot filter by network tags. Any other cause of a failure shows in the second request too.
  const filtered = await list([`(tags.items:${JSON.stringify(tag)})`, ...byLabel]).catch(() => [])
  return filtered.length > 0 ? filtered : list(byLabel, ({ tags }) => tags?.items?.includes(tag) === true)
}

async function* instancesAt(
  cloud: CloudContext,
  request: CloudRequest,
  filter: string,
): AsyncGenerator<readonly [zone: string, Instance]> {
  let pageToken = ''
  do {
    const query = new URLSearchParams({
      ...(filter && { filter }),
      // Otherwise one zone in trouble fails the whole list.
      returnPartialSuccess: 'true',
      ...(pageToken && { pageToken }),
    })
    const page = await jsonFrom<Page>(cloud, { ...request, url: `${request.url}?${query}` })
    for (const [zone, { instances = [] }] of Object.entries(page.items ?? {}))
      for (const instance of instances) yield [zone, instance]
    pageToken = page.nextPageToken ?? ''
  } while (pageToken !== '')
}

function metadata(cloud: CloudContext, path: string): Promise<string> {
  const host = cloud.environment['GCE_METADATA_HOST'] ?? 'metadata.google.internal'
  const url = `http://${host}/computeMetadata/v1/${path}`
  return textFrom(cloud, { url, headers: { 'Metadata-Flavor': 'Google' }, isDirect: true })
}

/** The JSON file of a service account, or of a user who has logged in with `gcloud`. */
interface Account {
  readonly type?: string
  readonly client_email?: string
  readonly private_key?: string
  readonly client_id?: string
  readonly client_secret?: string
  readonly refresh_token?: string
  readonly token_uri?: string
}

interface Grant {
  readonly access_token?: string
}

const scope = 'https://www.googleapis.com/auth/compute.readonly'

async function accessToken(chosen: string | undefined, cloud: CloudContext): Promise<string> {
  const account = await readAccount(chosen, cloud)
  const { access_token: token } = account
    ? await exchange(account, cloud)
    : (JSON.parse(await metadata(cloud, 'instance/service-accounts/default/token')) as Grant)
  if (!token) throw new Error('Google returned no access token')
  return token
}

const requiredFields: Readonly<Record<string, readonly (keyof Account)[]>> = {
  service_account: ['client_email', 'private_key'],
  authorized_user: ['client_id', 'client_secret', 'refresh_token'],
}

/** Undefined only if there is no file. A broken one is an error, because the host's account is a different identity. */
async function readAccount(
  option: string | undefined,
  { environment, home }: CloudContext,
): Promise<Account | undefined> {
  const chosen = option ?? environment['GOOGLE_APPLICATION_CREDENTIALS']
  const folder =
    environment['CLOUDSDK_CONFIG'] || join(system.files.configFolder(environment, home), 'gcloud')
  const file = chosen || join(folder, 'application_default_credentials.json')
  if (!chosen && !existsSync(file)) return undefined
  const account = accountIn(await readCredential("Google's credentials", file))
  if (!account) throw new Error(`${file} is not a JSON object; download it again`)
  const { type = 'service_account' } = account
  const missing = requiredFields[type]?.filter((name) => !account[name])
  if (!missing) throw new Error(`${file} has the type ${type}, which is not supported; use a service account`)
  if (missing.length > 0) throw new Error(`${file} lacks ${missing.join(', ')}; download it again`)
  return account
}

function accountIn(text: string): Account | null {
  try {
    return JSON.parse(text) as Account | null
  } catch {
    // The parser's message quotes the text, which contains a key.
    return null
  }
}

async function exchange(account: Account, cloud: CloudContext): Promise<Grant> {
  const { token_uri: url = 'https://oauth2.googleapis.com/token' } = account
  const body = new URLSearchParams(await grantOf(account, url)).toString()
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
  return jsonFrom<Grant>(cloud, { url, method: 'POST', headers, body })
}

async function grantOf(account: Account, url: string): Promise<Record<string, string>> {
  const {
    client_email = '',
    private_key = '',
    client_id = '',
    client_secret = '',
    refresh_token = '',
  } = account
  if (account.type === 'authorized_user')
    return { grant_type: 'refresh_token', client_id, client_secret, refresh_token }
  const assertion = await new SignJWT({ scope })
    .setProtectedHeader({ alg: 'RS256', typ: 'JWT' })
    .setIssuer(client_email)
    .setAudience(url)
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(await importPKCS8(private_key, 'RS256'))
  return { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion }
}
