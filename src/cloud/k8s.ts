/** Discovers Kubernetes pods that are running and ready. */
import { jsonFrom } from './ask.ts'
import type { FindAddresses } from './discover.ts'
import { readCluster } from './kubeconfig.ts'

interface Port {
  readonly name?: string
  readonly containerPort?: number
  readonly hostPort?: number
}

interface Pod {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> }
  readonly spec?: { readonly containers?: readonly { readonly ports?: readonly Port[] }[] }
  readonly status?: {
    readonly phase?: string
    readonly podIP?: string
    readonly hostIP?: string
    readonly conditions?: readonly { readonly type?: string; readonly status?: string }[]
  }
}

interface Page {
  readonly items?: readonly Pod[]
  readonly metadata?: { readonly continue?: string }
}

/** The name or number of the port to join, if it is not the usual one. */
const portAnnotation = 'consul.hashicorp.com/auto-join-port'

export const findAddresses: FindAddresses = async (options, cloud) => {
  const { namespace = 'default', host_network = 'false' } = options
  const { server, ...access } = await readCluster(options['kubeconfig'], cloud)
  const onHost = /^(?:true|1)$/i.test(host_network)
  const pods: Pod[] = []
  let next: string | undefined
  do {
    const query = new URLSearchParams({
      limit: '500',
      ...(options['label_selector'] && { labelSelector: options['label_selector'] }),
      ...(options['field_selector'] && { fieldSelector: options['field_selector'] }),
      ...(next && { continue: next }),
    })
    const url = `${server}/api/v1/namespaces/${encodeURIComponent(namespace)}/pods?${query}`
    const page: Page = await jsonFrom<Page>(cloud, { url, ...access })
    pods.push(...(page.items ?? []))
    next = page.metadata?.continue
  } while (next)
  return pods.flatMap((pod) => addressOf(pod, onHost) ?? [])
}

function addressOf({ metadata, spec, status = {} }: Pod, onHost: boolean): string | undefined {
  const { phase, podIP, hostIP, conditions = [] } = status
  const isReady = conditions.every((condition) => condition.type !== 'Ready' || condition.status === 'True')
  const ip = onHost ? hostIP : podIP
  if (phase !== 'Running' || !isReady || !ip) return undefined
  const wanted = metadata?.annotations?.[portAnnotation]
  if (!wanted) return ip
  const ports = (spec?.containers ?? []).flatMap(({ ports: each = [] }) => each)
  const named = ports.filter(({ name }) => name === wanted)
  const port = named.map(({ containerPort, hostPort }) => (onHost ? hostPort : containerPort)).find(Boolean)
  const number = port ?? Number(wanted)
  return Number.isInteger(number) ? `${ip.includes(':') ? `[${ip}]` : ip}:${number}` : undefined
}
