/** Finds the Kubernetes API server and the credentials for it, from a kubeconfig file or from inside a pod. */
import { readFile } from 'node:fs/promises'
import { delimiter, dirname, join, resolve } from 'node:path'
import { parse, type YAMLError } from 'yaml'
import { decodeText } from '../formats/text.ts'
import { proxyAt } from '../net/proxy.ts'
import { trusting } from '../net/trust.ts'
import type { CloudRequest, CloudContext } from './ask.ts'
import { jsonFromProgram } from './credential-program.ts'
import { readPodAccount } from './pod-account.ts'

interface Cluster extends Pick<CloudRequest, 'headers' | 'tls' | 'proxy'> {
  readonly server: string
  /** When the credentials expire, if a plugin has reported that. */
  readonly expiresInMs?: number | undefined
}

interface Kubeconfig {
  readonly 'current-context'?: string
  readonly contexts?: readonly {
    readonly name?: string
    readonly context?: { readonly cluster?: string; readonly user?: string }
  }[]
  readonly clusters?: readonly { readonly name?: string; readonly cluster?: Fields }[]
  readonly users?: readonly { readonly name?: string; readonly user?: Fields }[]
}

type Fields = Readonly<Record<string, unknown>>

interface Source {
  readonly file: string
  readonly config: Kubeconfig
}

/** A cluster or a user. Its paths are relative to the file that defines it. */
interface Entry {
  readonly file: string
  readonly fields: Fields
}

export async function readCluster(chosen: string | undefined, cloud: CloudContext): Promise<Cluster> {
  const { environment, home } = cloud
  if (chosen) return fromFiles([sourceOf(chosen, await readFile(chosen))], cloud)
  const list = environment['KUBECONFIG']
  if (list) return fromFiles(await readList(list), cloud)
  const defaultPath = join(home, '.kube/config')
  const bytes = await readFile(defaultPath).catch(() => undefined)
  return bytes?.length ? fromFiles([sourceOf(defaultPath, bytes)], cloud) : fromPod(cloud)
}

/** As lenient as `kubectl`. Parser errors would quote the line, which may hold a secret. */
function sourceOf(file: string, bytes: Buffer): Source {
  try {
    return {
      file,
      config: (parse(decodeText(bytes), { uniqueKeys: false, merge: true, logLevel: 'error' }) ??
        {}) as Kubeconfig,
    }
  } catch (error) {
    if (error instanceof SyntaxError) throw new Error(`${file}: ${error.message}`, { cause: error })
    const { linePos, code } = error as Partial<YAMLError>
    const detail = linePos
      ? `line ${linePos[0].line} (${code?.toLowerCase().replaceAll('_', ' ')})`
      : 'an alias has no anchor'
    // oxlint-disable-next-line preserve-caught-error
    throw new Error(`${file} is not valid YAML: ${detail}`)
  }
}

/** Skips missing files, as `kubectl` does. */
async function readList(list: string): Promise<readonly Source[]> {
  const sources: Source[] = []
  for (const file of list.split(delimiter).filter(Boolean)) {
    try {
      sources.push(sourceOf(file, await readFile(file)))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
  if (sources.length === 0) throw new Error(`KUBECONFIG=${list} names no existing file`)
  return sources
}

/** The first file that defines a name wins. */
async function fromFiles(sources: readonly Source[], cloud: CloudContext): Promise<Cluster> {
  const first = (pick: (config: Kubeconfig) => Fields | undefined): Entry | undefined =>
    sources.flatMap(({ file, config }) => {
      const fields = pick(config)
      return fields ? [{ file, fields }] : []
    })[0]
  const current = sources.map(({ config }) => config['current-context']).find(Boolean)
  const context = first(({ contexts }) => contexts?.find(({ name }) => name === current)?.context)?.fields
  const cluster = first(
    ({ clusters }) => clusters?.find(({ name }) => name === context?.['cluster'])?.cluster,
  )
  const user = first(({ users }) => users?.find(({ name }) => name === context?.['user'])?.user)
  const {
    server,
    'proxy-url': proxy,
    'tls-server-name': servername,
    'insecure-skip-tls-verify': isInsecure,
  } = cluster?.fields ?? {}
  if (!cluster || typeof server !== 'string') {
    throw new Error(
      `${sources.map(({ file }) => file).join(delimiter)} has no current context with a cluster`,
    )
  }
  for (const entry of [cluster, user]) if (entry) requireSecrets(entry)
  const ca = await contentOf(cluster, 'certificate-authority')
  const known = { ...cluster.fields, 'certificate-authority-data': ca?.toString('base64') }
  const { token, cert, key, expiresInMs } = user ? await loginOf(user, known, cloud) : {}
  return {
    server: server.replace(/\/$/, ''),
    expiresInMs,
    headers: { ...(token && { Authorization: `Bearer ${token}` }), ...impersonationOf(user?.fields ?? {}) },
    ...(isFilled(proxy) && { proxy: proxyAt(proxy, `proxy-url of ${cluster.file}`) }),
    tls: {
      ...trusting(ca),
      ...(typeof servername === 'string' && { servername }),
      ...(cert && key && { cert, key }),
      ...(isInsecure === true && { rejectUnauthorized: false }),
    },
  }
}

const isFilled = (value: unknown): value is string => typeof value === 'string' && value !== ''

/** Returns the impersonation headers. `as` usually narrows the permissions of an administrator's credentials. */
function impersonationOf(user: Fields): CloudRequest['headers'] {
  const extra = Object.entries(user['as-user-extra'] ?? {})
  const all = [
    ['User', user['as']],
    ['Uid', user['as-uid']],
    ['Group', user['as-groups']],
    ...extra.map(([key, values]) => [`Extra-${encodeURIComponent(key)}`, values]),
  ]
  return Object.fromEntries(
    all.flatMap(([name, given]) => {
      // Node.js sends each character of a header as one byte.
      const values = [given ?? []]
        .flat()
        .map((each) => Buffer.from(String(each)).toString('latin1'))
        .filter(isFilled)
      return values.length > 0 ? [[`Impersonate-${name}`, values]] : []
    }),
  )
}

function requireSecrets({ file, fields }: Entry): void {
  const name = Object.keys(fields).find(
    (each) => fields[each] === 'REDACTED' || fields[each] === 'DATA+OMITTED',
  )
  if (name)
    throw new Error(`${file} has only a placeholder for ${name}; write it with: kubectl config view --raw`)
}

/** Given as base64, or as the name of a file. */
async function contentOf({ file, fields }: Entry, name: string): Promise<Buffer | undefined> {
  const { [`${name}-data`]: data, [name]: path } = fields
  if (isFilled(data)) return Buffer.from(data, 'base64')
  return isFilled(path) ? readFile(resolve(dirname(file), path)) : undefined
}

interface Login {
  readonly token?: string | undefined
  readonly cert?: string | Buffer | undefined
  readonly key?: string | Buffer | undefined
  readonly expiresInMs?: number | undefined
}

async function loginOf(user: Entry, cluster: Fields, cloud: CloudContext): Promise<Login> {
  const { token, exec, 'auth-provider': provider } = user.fields
  if (provider && !exec) throw new Error(`${user.file}: auth-provider is not supported; use exec or a token`)
  const fixed = isFilled(token) ? token : undefined
  // The file comes first, because it is renewed.
  const inFile = await contentOf(user, 'tokenFile').catch((error: unknown) =>
    fixed ? undefined : Promise.reject(error),
  )
  const own = {
    token: (inFile?.toString() ?? fixed)?.trim(),
    cert: await contentOf(user, 'client-certificate'),
    key: await contentOf(user, 'client-key'),
  }
  // As in `kubectl`, a plugin runs only for a user without other credentials.
  return exec && !own.token && !(own.cert && own.key) ? fromPlugin(user, cluster, cloud) : own
}

interface Plugin {
  readonly apiVersion?: string
  readonly command?: string
  readonly args?: readonly string[] | null
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null
  readonly provideClusterInfo?: boolean
}

interface ExecCredential {
  readonly status?: {
    readonly token?: string
    readonly clientCertificateData?: string
    readonly clientKeyData?: string
    readonly expirationTimestamp?: string
  }
}

/** Runs a credential plugin, such as those of EKS and GKE. */
async function fromPlugin({ file, fields }: Entry, cluster: Fields, cloud: CloudContext): Promise<Login> {
  const { apiVersion, command, args, env, provideClusterInfo } = fields['exec'] as Plugin
  if (!command) throw new Error(`${file}: exec needs a command`)
  const spec = { interactive: false, ...(provideClusterInfo && { cluster }) }
  const { status } = await jsonFromProgram<ExecCredential>({
    name: `the credential plugin ${command}`,
    command: command.includes('/') ? resolve(dirname(file), command) : command,
    args: args ?? [],
    environment: {
      ...cloud.environment,
      ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
    },
  })
  const { token, clientCertificateData: cert, clientKeyData: key, expirationTimestamp = '' } = status ?? {}
  const expiresInMs = Date.parse(expirationTimestamp) - Date.now() || undefined
  if (token || (cert && key)) return { token, cert, key, expiresInMs }
  throw new Error(`the credential plugin ${command} returned neither a token nor a certificate`)
}

async function fromPod(cloud: CloudContext): Promise<Cluster> {
  const account = await readPodAccount(cloud)
  if (!account) throw new Error('set the kubeconfig option: this agent does not run in a pod')
  const { server, ca, token } = account
  return { server, headers: { Authorization: `Bearer ${token}` }, tls: trusting(ca) }
}
