/** Containers as the engine describes them. */
import type { Inspection } from '../../../src/features/docker/container.ts'

export interface Wishes {
  readonly labels?: Readonly<Record<string, string>>
  readonly env?: readonly string[]
  /** By port, such as `80/tcp`: where it is published, such as `0.0.0.0:8080`. */
  readonly ports?: Readonly<Record<string, readonly string[]>>
  /** The address on each network. The gateway is the same with 1 as its last part. */
  readonly networks?: Readonly<Record<string, string>>
  readonly mode?: string
  readonly status?: string
  readonly exitCode?: number
  readonly health?: string
  readonly startedAt?: string
  readonly stopSignal?: string
}

export function anInspection(name: string, wishes: Wishes = {}): Inspection {
  const { labels = { SERVICE_NAME: 'web' }, ports = { '80/tcp': [] }, mode = 'default', health } = wishes
  const { networks = { bridge: '172.17.0.2' }, status = 'running', startedAt = 'first', stopSignal } = wishes
  const binding = (text: string) => ({ HostIp: text.replace(/:\d+$/, ''), HostPort: text.replace(/.*:/, '') })
  const network = (address: string) =>
    address.includes(':')
      ? { GlobalIPv6Address: address }
      : { IPAddress: address, Gateway: address.replace(/\d+$/, '1') }
  return {
    Id: `id-${name}`,
    Name: `/${name}`,
    State: {
      Status: status,
      StartedAt: startedAt,
      ExitCode: wishes.exitCode ?? 0,
      ...(health && { Health: { Status: health } }),
    },
    Config: {
      Env: wishes.env ?? null,
      Labels: labels,
      ExposedPorts: mapValues(ports, () => ({})),
      ...(stopSignal && { StopSignal: stopSignal }),
    },
    HostConfig: { NetworkMode: mode },
    NetworkSettings:
      mode === 'default'
        ? {
            Ports: mapValues(ports, (all) => (all.length > 0 ? all.map(binding) : null)),
            Networks: mapValues(networks, network),
          }
        : { Ports: {}, Networks: {} },
  }
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value)]))
}
