/** Discovers Azure network interfaces by tag or by scale set. */
import { createHash, createPrivateKey, randomUUID, X509Certificate } from 'node:crypto'
import { SignJWT } from 'jose'
import type { CloudSearch } from '../config/clouds.ts'
import { jsonFrom, type CloudContext } from './ask.ts'
import { readCredential } from './credential-file.ts'
import type { FindAddresses } from './discover.ts'

/** Azure omits an empty field, or sends null. */
interface Page {
  readonly value?: readonly NetworkInterface[] | null
  readonly nextLink?: string | null
}

interface NetworkInterface {
  readonly tags?: Readonly<Record<string, string>> | null
  readonly properties?: { readonly ipConfigurations?: readonly IpConfiguration[] | null } | null
}

interface IpConfiguration {
  readonly properties?: { readonly privateIPAddress?: string | null } | null
}

type Options = CloudSearch['options']

export const findAddresses: FindAddresses = async (options, cloud) => {
  const { endpoint = 'https://management.azure.com', tag_name, tag_value } = options
  const subscription = options['subscription_id'] ?? cloud.environment['ARM_SUBSCRIPTION_ID']
  if (!subscription) throw new Error('set the subscription_id option or ARM_SUBSCRIPTION_ID')
  const headers = { Authorization: `Bearer ${await accessToken(options, endpoint, cloud)}` }
  const found: string[] = []
  let url = `${endpoint}/subscriptions/${encodeURIComponent(subscription)}${pathOf(options)}`
  while (url !== '') {
    // The token must not reach another server.
    if (new URL(url).origin !== new URL(endpoint).origin) throw new Error(`the next page is at ${url}`)
    const { value, nextLink } = await jsonFrom<Page>(cloud, { url, headers })
    for (const { tags, properties } of value ?? []) {
      if (tag_name && tags?.[tag_name] !== tag_value) continue
      const configurations = properties?.ipConfigurations ?? []
      found.push(...configurations.flatMap((each) => each.properties?.privateIPAddress || []))
    }
    url = nextLink ?? ''
  }
  return found
}

function pathOf({ resource_group: group, vm_scale_set: set }: Options): string {
  if (!group || !set) return '/providers/Microsoft.Network/networkInterfaces?api-version=2024-05-01'
  const place = `/resourceGroups/${encodeURIComponent(group)}/providers/Microsoft.Compute`
  return `${place}/virtualMachineScaleSets/${encodeURIComponent(set)}/networkInterfaces?api-version=2018-10-01`
}

/** Returns the access token of the configured application, or else that of the host. */
async function accessToken(options: Options, endpoint: string, cloud: CloudContext): Promise<string> {
  const { environment } = cloud
  const tenant = options['tenant_id'] || environment['ARM_TENANT_ID'] || environment['AZURE_TENANT_ID']
  const client = options['client_id'] || environment['ARM_CLIENT_ID'] || environment['AZURE_CLIENT_ID']
  const authority = environment['AZURE_AUTHORITY_HOST'] ?? 'https://login.microsoftonline.com'
  const url = `${authority.replace(/\/$/, '')}/${encodeURIComponent(tenant ?? '')}/oauth2/v2.0/token`
  const proof = await proofOf(options, { tenant, client, url }, cloud)
  const { access_token: token } =
    client && proof
      ? await jsonFrom<Grant>(cloud, {
          url,
          method: 'POST',
          headers: { 'Content-Type': 'application/x-www-form-urlencoded' },
          body: new URLSearchParams({
            grant_type: 'client_credentials',
            client_id: client,
            scope: `${endpoint}/.default`,
            ...proof,
          }).toString(),
        })
      : await ofHost(client, endpoint, cloud)
  if (!token) throw new Error('Azure returned no access token')
  return token
}

interface Grant {
  readonly access_token?: string
}

interface Application {
  readonly tenant: string | undefined
  readonly client: string | undefined
  /** The token endpoint. */
  readonly url: string
}

/** Undefined only if no proof is configured. An unusable one is an error, because the host has a different identity. */
async function proofOf(
  options: Options,
  { tenant, client, url }: Application,
  { environment }: CloudContext,
): Promise<Readonly<Record<string, string>> | undefined> {
  const secret =
    options['secret_access_key'] || environment['ARM_CLIENT_SECRET'] || environment['AZURE_CLIENT_SECRET']
  const { AZURE_CLIENT_CERTIFICATE_PATH: certificate, AZURE_FEDERATED_TOKEN_FILE: file = '' } = environment
  if (!secret && !certificate && !file) return undefined
  const given = secret
    ? 'a secret'
    : `AZURE_${certificate ? 'CLIENT_CERTIFICATE_PATH' : 'FEDERATED_TOKEN_FILE'}`
  if (!tenant) throw new Error(`${given} is set; set tenant_id or AZURE_TENANT_ID too`)
  if (!client) throw new Error(`${given} is set; set client_id or AZURE_CLIENT_ID too`)
  if (secret) return { client_secret: secret }
  const assertion = certificate
    ? await assertionOf(client, url, certificate)
    : await readCredential('the federated token', file)
  return {
    client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
    client_assertion: assertion,
  }
}

/** A JWT that is signed with the key of the application's certificate. */
async function assertionOf(client: string, url: string, file: string): Promise<string> {
  const pem = await readCredential('the certificate', file)
  if (!pem.includes('BEGIN CERTIFICATE') || !/BEGIN (?:RSA )?PRIVATE KEY/.test(pem)) {
    throw new Error(`${file}: expected a certificate and its unencrypted key, in the PEM format`)
  }
  const key = createPrivateKey(pem)
  const certificate = (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [])
    .map((each) => new X509Certificate(each))
    .find((each) => each.checkPrivateKey(key))
  if (!certificate) throw new Error(`${file}: the key matches none of the certificates in the file`)
  const x5t = createHash('sha1').update(certificate.raw).digest('base64url')
  return new SignJWT({ iss: client, sub: client, aud: url, jti: randomUUID() })
    .setProtectedHeader({ alg: 'RS256', typ: 'JWT', x5t })
    .setNotBefore('0s')
    .setExpirationTime('10m')
    .sign(key)
}

function ofHost(client: string | undefined, endpoint: string, cloud: CloudContext): Promise<Grant> {
  const wanted = { resource: `${endpoint}/`, ...(client && { client_id: client }) }
  // Container Apps and App Service have no metadata service.
  const { IDENTITY_ENDPOINT: own, IDENTITY_HEADER: secret } = cloud.environment
  if (!own !== !secret) throw new Error('set both IDENTITY_ENDPOINT and IDENTITY_HEADER, or neither')
  if (own && secret) {
    const url = `${own}?${new URLSearchParams({ 'api-version': '2019-08-01', ...wanted })}`
    return jsonFrom<Grant>(cloud, { url, headers: { 'X-IDENTITY-HEADER': secret }, isDirect: true })
  }
  const host = cloud.environment['AZURE_POD_IDENTITY_AUTHORITY_HOST'] ?? 'http://169.254.169.254'
  const query = new URLSearchParams({ 'api-version': '2018-02-01', ...wanted })
  const url = `${host.replace(/\/$/, '')}/metadata/identity/oauth2/token?${query}`
  return jsonFrom<Grant>(cloud, { url, headers: { Metadata: 'true' }, isDirect: true })
}
