/** How commands reach an agent over HTTPS. */
import type { FlagTable, FlagValues } from '../config/flags.ts'
import { readAuthorities, readPair, UnusableFile } from '../config/tls-files.ts'
import type { ClientTls } from '../api/client/client.ts'
import { trusting } from '../net/trust.ts'
import { CliError } from './cli-error.ts'
import { oncePerPipe } from './pipes.ts'

export const tlsFlags = {
  'ca-file': {
    kind: 'text',
    value: 'FILE',
    help: 'PEM file with trusted CA certificates; also CONSUL_CACERT',
  },
  'ca-path': {
    kind: 'text',
    value: 'FOLDER',
    help: 'Directory of PEM files with trusted CA certificates; also CONSUL_CAPATH',
  },
  'client-cert': {
    kind: 'text',
    value: 'FILE',
    help: 'Client certificate, if the agent requires one; also CONSUL_CLIENT_CERT',
  },
  'client-key': {
    kind: 'text',
    value: 'FILE',
    help: 'Key of the client certificate; also CONSUL_CLIENT_KEY',
  },
  'tls-server-name': {
    kind: 'text',
    value: 'NAME',
    help: "Expected name in the agent's certificate; also CONSUL_TLS_SERVER_NAME",
  },
} as const satisfies FlagTable

type Environment = Readonly<Record<string, string | undefined>>

const caNames = { file: '-ca-file', folder: '-ca-path' }
const readCaFile = oncePerPipe((file) => readAuthorities({ file }, caNames))
const readClientPair = oncePerPipe((cert, key) =>
  readPair(cert, key, { cert: '-client-cert', key: '-client-key' }),
)

/** Throws a `CliError` for a file that cannot be used. */
export function tlsOf(flags: FlagValues<typeof tlsFlags>, environment: Environment): ClientTls {
  const caFile = flags['ca-file'] || environment['CONSUL_CACERT']
  const caPath = flags['ca-path'] || environment['CONSUL_CAPATH']
  const cert = flags['client-cert'] || environment['CONSUL_CLIENT_CERT']
  const key = flags['client-key'] || environment['CONSUL_CLIENT_KEY']
  const servername = flags['tls-server-name'] || environment['CONSUL_TLS_SERVER_NAME']
  if (!cert !== !key) {
    const [given, missing] = cert ? ['certificate', '-client-key'] : ['key', '-client-cert']
    throw new CliError(
      `Error loading TLS files: there is a client ${given} without its counterpart; add ${missing}`,
    )
  }
  const authorities = attempt(() =>
    caFile ? readCaFile(caFile) : readAuthorities({ folder: caPath }, caNames),
  )
  const pair = cert && key && attempt(() => readClientPair(cert, key))
  return {
    ...trusting(authorities),
    ...(pair && { cert: pair.certificate, key: pair.key }),
    ...(servername && { servername }),
    ...(/^(0|f|false)$/i.test(environment['CONSUL_HTTP_SSL_VERIFY'] ?? '') && { rejectUnauthorized: false }),
  }
}

function attempt<T>(run: () => T): T {
  try {
    return run()
  } catch (error) {
    if (error instanceof UnusableFile) throw new CliError(`Error loading TLS files: ${error.message}`)
    throw error
  }
}

/** Node.js TLS connection errors, with their remedies. */
const tlsProblems: readonly (readonly [said: RegExp, sentence: string])[] = [
  [
    /^[^]*(self-signed certificate|unable to (verify|get))[^]*$/,
    'its certificate is signed by an untrusted CA; specify the CA with -ca-file or CONSUL_CACERT',
  ],
  [
    /^[^]*altnames: \w+: (\S+?)\.? is not in the cert's \w+: ([^]*)$/,
    'its certificate is not for $1 but for $2; choose a name of the certificate with -tls-server-name',
  ],
  [/^[^]*certificate has expired[^]*$/, 'its certificate has expired'],
  [
    /^[^]*alert certificate required[^]*$/,
    'it requires a client certificate; give one with -client-cert and -client-key',
  ],
  [/^[^]*wrong version number[^]*$/, 'it serves HTTP, but the request used HTTPS'],
]

const closedEarly = /^(?:socket hang up|[^]*ECONNRESET[^]*)$/
const closedEarlySentence =
  'it closed the connection; it may require HTTPS (https://…), or another client certificate'

export interface TlsProblem {
  readonly sentence: string
  /** The failure may be transient: the agent may simply have stopped. */
  readonly mayPass: boolean
}

/** Undefined if the failure has nothing to do with TLS. */
export function explainTls(reason: string): TlsProblem | undefined {
  if (closedEarly.test(reason)) return { sentence: closedEarlySentence, mayPass: true }
  const [said, sentence = ''] = tlsProblems.find(([each]) => each.test(reason)) ?? []
  return said && { sentence: reason.replace(said, sentence), mayPass: false }
}
