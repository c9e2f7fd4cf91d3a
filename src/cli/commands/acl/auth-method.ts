import type { AuthMethod, AuthMethodSummary } from '../../../../sdk/src/gen/api.ts'
import type { BodyOf } from '../../../../sdk/src/transport/request.ts'
import { parseJson } from '../../../formats/json.ts'
import { parseMerging } from '../../../formats/members.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { readText } from '../kv-put.ts'
import { recordCommand } from './record-command.ts'
import { authMethodsText, authMethodText } from './text.ts'
import { deleteCommand, listCommand, readRecord, readCommand, type RecordKind } from './crud-commands.ts'

const authMethod: RecordKind<AuthMethod, AuthMethodSummary> = {
  noun: 'auth method',
  plural: 'auth methods',
  byName: (api, name) => api.call('GET /v1/acl/auth-method/{name}', { path: { name } }),
  list: (api) => api.call('GET /v1/acl/auth-methods'),
  remove: (api, name) => api.send('DELETE /v1/acl/auth-method/{name}', { path: { name } }),
  deletes: 'Its binding rules and the tokens that it issued are deleted too.',
  text: authMethodText,
  listText: authMethodsText,
}

const content = {
  'display-name': { kind: 'text', value: 'NAME', help: 'Display name' },
  description: { kind: 'text', value: 'TEXT', help: 'Description of the auth method' },
  'max-token-ttl': {
    kind: 'duration',
    value: 'TIME',
    help: 'Lifetime of its tokens, at least 1m (default: until logout; 8h for oidc)',
  },
  'token-locality': {
    kind: 'text',
    value: 'WHERE',
    help: 'Whether its tokens are valid in this datacenter (local) or in all (global) (default local)',
  },
  config: {
    kind: 'text',
    value: 'JSON',
    help: 'Its configuration in JSON; @FILE reads a file, - reads standard input',
  },
  'kubernetes-host': { kind: 'text', value: 'URL', help: 'Address of the Kubernetes API server' },
  'kubernetes-ca-cert': {
    kind: 'text',
    value: 'PEM',
    help: 'CA certificate of the Kubernetes API server, or @FILE',
  },
  'kubernetes-service-account-jwt': {
    kind: 'text',
    value: 'JWT',
    help: 'Token of a service account with permission to review tokens',
  },
} as const satisfies FlagTable

type ContentValues = FlagValues<typeof content>

export const authMethodCreate = recordCommand({
  purpose: 'Creates an auth method, which lets applications or users exchange their credentials for a token.',
  usage: '-name=NAME -type=TYPE [flags]',
  examples: [
    [
      'For pods of the Kubernetes cluster in which the servers run',
      '-type=kubernetes -name=k8s -max-token-ttl=1h',
    ],
    [
      'For pods of another cluster',
      '-type=kubernetes -name=k8s -kubernetes-host=https://10.0.0.1:6443 -kubernetes-ca-cert=@ca.crt ' +
        '-kubernetes-service-account-jwt="$JWT"',
    ],
    ['For programs with a JWT', '-type=jwt -name=ci -config=@ci.json -max-token-ttl=1h'],
    ['For users with an account at an identity provider', '-type=oidc -name=sso -config=@sso.json'],
  ],
  flags: {
    type: { kind: 'text', value: 'TYPE', help: 'jwt, kubernetes or oidc' },
    name: { kind: 'text', value: 'NAME', help: 'Name of the new auth method' },
    ...content,
  },
  errorPrefix: 'Failed to create new auth method',
  async find({ flags, api, cli }) {
    if (!flags.type) throw new CliError("Missing required '-type' flag")
    if (!flags.name) throw new CliError("Missing required '-name' flag")
    const body = { Name: flags.name, Type: flags.type, ...(await contentOf(flags, {}, cli)) }
    return api.call('PUT /v1/acl/auth-method', { body })
  },
  text: authMethodText,
})

export const authMethodUpdate = recordCommand({
  purpose: 'Changes an auth method. Omitted fields keep their values.',
  usage: '-name=NAME [flags]',
  examples: [['Make its tokens expire after an hour', '-name=k8s -max-token-ttl=1h']],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the auth method' },
    ...content,
    'no-merge': { kind: 'boolean', help: 'Clear omitted fields' },
  },
  errorPrefix: 'Error updating auth method',
  async find({ flags, api, cli }) {
    const before = await readRecord(authMethod, api, flags)
    const kept = flags['no-merge'] ? {} : before
    const body = { Name: before.Name, Type: before.Type, ...(await contentOf(flags, kept, cli)) }
    return api.call('PUT /v1/acl/auth-method/{name}', { path: { name: flags.name ?? '' }, body })
  },
  text: authMethodText,
})

async function contentOf(
  flags: ContentValues,
  kept: Partial<AuthMethod>,
  cli: CliEnvironment,
): Promise<Omit<BodyOf<'PUT /v1/acl/auth-method'>, 'Name' | 'Type'>> {
  const ttlMs = flags['max-token-ttl']
  return {
    DisplayName: flags['display-name'] ?? kept.DisplayName,
    Description: flags.description ?? kept.Description,
    MaxTokenTTL: ttlMs === undefined ? kept.MaxTokenTTL : formatDurationMs(ttlMs),
    TokenLocality: (flags['token-locality'] as AuthMethod['TokenLocality']) ?? kept.TokenLocality,
    // The agent says what is missing.
    Config: (await configOf(flags, kept.Config, cli)) as AuthMethod['Config'],
  }
}

async function configOf(
  flags: ContentValues,
  kept: AuthMethod['Config'] | undefined,
  cli: CliEnvironment,
): Promise<AuthMethod['Config'] | undefined> {
  const { config, 'kubernetes-ca-cert': certificate } = flags
  const kubernetes = {
    ...(flags['kubernetes-host'] && { Host: flags['kubernetes-host'] }),
    ...(certificate && { CACert: await readText(certificate, cli) }),
    ...(flags['kubernetes-service-account-jwt'] && {
      ServiceAccountJWT: flags['kubernetes-service-account-jwt'],
    }),
  }
  const isKubernetes = Object.keys(kubernetes).length > 0
  if (!config) return isKubernetes ? { ...kept, ...kubernetes } : kept
  if (isKubernetes)
    throw new CliError(
      '-config is the complete configuration; include the values of the -kubernetes-… flags in it',
    )
  const text = await readText(config, cli)
  try {
    return parseJson(text, parseMerging) as AuthMethod['Config']
  } catch (error) {
    throw new CliError(`Error parsing JSON for auth method config: ${(error as Error).message}`)
  }
}

export const authMethodRead = readCommand(authMethod)
export const authMethodList = listCommand(authMethod)
export const authMethodDelete = deleteCommand(authMethod)
