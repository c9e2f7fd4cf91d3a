/** Where the API server of Kubernetes is, and who asks it: from a kubeconfig file, or from inside a pod. */
import { readFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { parse } from 'yaml'
import { trusting } from '../../base/net/trust.ts'
import type { CloudRequest, CloudWorld } from './ask.ts'

interface Cluster extends Pick<CloudRequest, 'headers' | 'tls'> {
  readonly server: string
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

export async function readCluster(chosen: string | undefined, world: CloudWorld): Promise<Cluster> {
  const { environment, home } = world
  const file = chosen ?? environment['KUBECONFIG']
  if (file) return fromFile(file, await readFile(file, 'utf8'))
  const usual = join(home, '.kube/config')
  const text = await readFile(usual, 'utf8').catch(() => '')
  return text === '' ? fromPod(world) : fromFile(usual, text)
}

async function fromFile(file: string, content: string): Promise<Cluster> {
  const config = (parse(content) ?? {}) as Kubeconfig
  const { contexts = [], clusters = [], users = [] } = config
  const { context } = contexts.find(({ name }) => name === config['current-context']) ?? {}
  const cluster = clusters.find(({ name }) => name === context?.cluster)?.cluster
  const user = users.find(({ name }) => name === context?.user)?.user ?? {}
  if (typeof cluster?.['server'] !== 'string')
    throw new Error(`${file} has no current context with a cluster`)
  if (user['exec'] || user['auth-provider']) {
    throw new Error(`${file} needs another program to log in; use a service account with a token`)
  }
  /** Given as base64, or as the name of a file beside this one. */
  const pem = async (fields: Fields, name: string): Promise<Buffer | undefined> => {
    const { [`${name}-data`]: data, [name]: path } = fields
    if (typeof data === 'string') return Buffer.from(data, 'base64')
    return typeof path === 'string' ? readFile(resolve(dirname(file), path)) : undefined
  }
  const [ca, cert, key, tokenFile] = await Promise.all([
    pem(cluster, 'certificate-authority'),
    pem(user, 'client-certificate'),
    pem(user, 'client-key'),
    pem(user, 'tokenFile'),
  ])
  const servername = cluster['tls-server-name']
  const token = typeof user['token'] === 'string' ? user['token'] : tokenFile?.toString().trim()
  return {
    server: cluster['server'].replace(/\/$/, ''),
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    tls: {
      ...trusting(ca),
      ...(typeof servername === 'string' && { servername }),
      ...(cert && key && { cert, key }),
      ...(cluster['insecure-skip-tls-verify'] === true && { rejectUnauthorized: false }),
    },
  }
}

async function fromPod({ environment, podFolder }: CloudWorld): Promise<Cluster> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = environment
  if (!host) throw new Error('set the option kubeconfig: this agent does not run in a pod')
  const [token, ca] = await Promise.all([
    readFile(join(podFolder, 'token'), 'utf8'),
    readFile(join(podFolder, 'ca.crt')),
  ])
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    headers: { Authorization: `Bearer ${token.trim()}` },
    tls: trusting(ca),
  }
}
