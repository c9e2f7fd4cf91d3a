/** The service account that Kubernetes gives a pod. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CloudContext } from './ask.ts'

export interface Account {
  /** The URL of the API server. */
  readonly server: string
  /** The CA certificate in PEM format. */
  readonly ca: string
  readonly token: string
}

export type Pod = Pick<CloudContext, 'environment' | 'podFolder'>

/** Undefined outside a pod. Do not keep the result: Kubernetes replaces the token while the pod runs. */
export async function readPodAccount({ environment, podFolder }: Pod): Promise<Account | undefined> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = environment
  if (!host) return undefined
  const [token, ca] = await Promise.all([
    readFile(join(podFolder, 'token'), 'utf8'),
    readFile(join(podFolder, 'ca.crt'), 'utf8'),
  ])
  return { server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`, ca, token: token.trim() }
}
