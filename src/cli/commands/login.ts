import { readFileSync } from 'node:fs'
import { replacePrivateFile } from '../../base/files/replace-file.ts'
import { decodeText } from '../../base/text.ts'
import { clusterFlags } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { Refusal } from '../refusal.ts'
import { expectNoArguments } from './acl/record-command.ts'

export const login = agentCommand({
  purpose: 'Exchanges the credentials of a program, such as a JWT, for a token.',
  usage: '-method=NAME -bearer-token-file=FILE -token-sink-file=FILE',
  examples: [
    [
      'In a pod of Kubernetes',
      '-method=k8s -bearer-token-file=/var/run/secrets/kubernetes.io/serviceaccount/token -token-sink-file=token',
    ],
  ],
  flags: {
    method: { kind: 'text', value: 'NAME', help: 'Name of the auth method' },
    type: { kind: 'text', value: 'TYPE', help: 'Type of the auth method; has no effect' },
    'bearer-token-file': {
      kind: 'text',
      value: 'FILE',
      help: 'File with the JWT or service account token to log in with',
    },
    'token-sink-file': { kind: 'text', value: 'FILE', help: 'File to write the secret of the new token to' },
    meta: {
      kind: 'list',
      value: 'KEY=VALUE',
      help: 'Metadata for the description of the token; repeat for more',
    },
    ...clusterFlags,
  },
  trouble: 'Error logging in',
  isAnonymous: true,
  async run({ flags, args, api }) {
    expectNoArguments({ args })
    const { method, 'bearer-token-file': source, 'token-sink-file': sink } = flags
    if (!method) throw new Refusal("Missing required '-method' flag")
    if (!sink) throw new Refusal("Missing required '-token-sink-file' flag")
    if (!source) throw new Refusal("Missing required '-bearer-token-file' flag")
    const meta = flags.meta?.map((pair) => [pair.replace(/=.*/s, ''), pair.replace(/^[^=]*=?/, '')])
    const body = JSON.stringify({
      AuthMethod: method,
      BearerToken: readBearerToken(source),
      ...(meta && { Meta: Object.fromEntries(meta) as Record<string, string> }),
    })
    const reply = await api.send('POST', '/v1/acl/login', { body })
    const { SecretID } = api.read<{ readonly SecretID: string }>(reply.body)
    try {
      await replacePrivateFile(sink, SecretID)
    } catch (error) {
      throw new Refusal(`Error writing token to file sink: ${(error as Error).message}`)
    }
  },
})

function readBearerToken(file: string): string {
  let text: string
  try {
    text = decodeText(readFileSync(file)).trim()
  } catch (error) {
    throw new Refusal(`Error reading bearer token: ${(error as Error).message}`)
  }
  if (text === '') throw new Refusal(`No bearer token found in ${file}`)
  return text
}
