import { readFileSync } from 'node:fs'
import type { BodyOf } from '../../../sdk/src/transport/request.ts'
import { replacePrivateFile } from '../../system/files/replace-file.ts'
import { decodeText } from '../../formats/text.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { expectNoArguments } from './acl/record-command.ts'

export const login = agentCommand({
  purpose: "Obtains a token in exchange for an application's JWT, or through a browser login.",
  usage: '-method=NAME -token-sink-file=FILE (-bearer-token-file=FILE | -type=oidc)',
  examples: [
    ["With the company's identity provider", '-type=oidc -method=sso -token-sink-file=token'],
    [
      'In a pod of Kubernetes',
      '-method=k8s -bearer-token-file=/var/run/secrets/kubernetes.io/serviceaccount/token -token-sink-file=token',
    ],
  ],
  flags: {
    method: { kind: 'text', value: 'NAME', help: 'Name of the auth method' },
    type: { kind: 'text', value: 'TYPE', help: 'Type of the auth method; oidc logs in with a browser' },
    'bearer-token-file': {
      kind: 'text',
      value: 'FILE',
      help: 'File with the JWT or service account token to log in with',
    },
    'token-sink-file': { kind: 'text', value: 'FILE', help: 'File to write the secret of the new token to' },
    'oidc-callback-listen-addr': {
      kind: 'text',
      value: 'ADDRESS',
      help: 'Where the browser returns to after the login (default localhost:8550)',
    },
    'no-browser': {
      kind: 'boolean',
      help: 'Do not open a browser, and prompt for the callback URL',
    },
    meta: {
      kind: 'list',
      value: 'KEY=VALUE',
      help: 'Metadata for the description of the token; can be repeated',
    },
    ...clusterFlags,
  },
  errorPrefix: 'Error logging in',
  isAnonymous: true,
  async run({ flags, args, api, cli }) {
    expectNoArguments({ args })
    const { method, 'bearer-token-file': source, 'token-sink-file': sink } = flags
    if (!method) throw new CliError("Missing required '-method' flag")
    if (!sink) throw new CliError("Missing required '-token-sink-file' flag")
    const pairs = flags.meta?.map((pair) => [pair.replace(/=.*/s, ''), pair.replace(/^[^=]*=?/, '')])
    const login = {
      AuthMethod: method,
      ...(pairs && { Meta: Object.fromEntries(pairs) as Record<string, string> }),
    }
    if (flags.type !== 'oidc') return keep(api, await logInWithFile(api, login, source), sink)
    if (source)
      throw new CliError("Cannot use '-bearer-token-file' with -type=oidc, which logs in with a browser")
    const { logInWithBrowser } = await import('./oidc-login.ts')
    const way = {
      address: flags['oidc-callback-listen-addr'] || 'localhost:8550',
      opensBrowser: !flags['no-browser'],
    }
    return logInWithBrowser({ api, cli }, { login, ...way, keep: (secret) => keep(api, secret, sink) })
  },
})

async function logInWithFile(
  api: AgentApi,
  login: Omit<BodyOf<'POST /v1/acl/login'>, 'BearerToken'>,
  file: string | undefined,
): Promise<string> {
  if (!file)
    throw new CliError("Missing required '-bearer-token-file' flag; to log in with a browser, add -type=oidc")
  const body = { ...login, BearerToken: readBearerToken(file) }
  return (await api.call('POST /v1/acl/login', { body })).SecretID
}

async function keep(api: AgentApi, secret: string, sink: string): Promise<void> {
  try {
    await replacePrivateFile(sink, secret)
  } catch (error) {
    // Log out, because nobody else knows the token, and a restarting job would leak one each time.
    await api.send('POST /v1/acl/logout', { headers: { 'x-consul-token': secret } }).catch(() => {})
    throw new CliError(`Error writing token to file sink: ${(error as Error).message}`)
  }
}

function readBearerToken(file: string): string {
  let text: string
  try {
    text = decodeText(readFileSync(file)).trim()
  } catch (error) {
    throw new CliError(`Error reading bearer token: ${(error as Error).message}`)
  }
  if (text === '') throw new CliError(`No bearer token found in ${file}`)
  return text
}
