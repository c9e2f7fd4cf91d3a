/** What goes on after a token was deleted: docs/access-control.md and docs/troubleshooting.md. */
import type { Status } from './world.ts'

/** Each has one instance, which registered at the agent with a token of its own. */
export const services = ['web', 'db'] as const
export type Service = (typeof services)[number]

/** The program calls both services with a gRPC library, on the host of the agent. */
export const holders = [...services, 'agent', 'program'] as const
export type Holder = (typeof holders)[number]

export interface Health {
  readonly status: Status
  readonly isInMaintenance: boolean
}

export type Ending = 'answered' | 'failed'

export interface Host {
  /** Those whose token was deleted. */
  revoked: readonly Holder[]
  atAgent: Record<Service, Health>
  inCatalog: Record<Service, Health>
  /** How a call of the program may end. */
  endings: Record<Service, readonly Ending[]>
  hasServers: boolean
  /** The agent has certainly served the program since its own start. */
  knowsProgram: boolean
}

/** `renew` gives the holder a new token: a service registers again, and the program restarts. */
export type TokenOperation =
  | { type: 'report'; service: Service; status: Status }
  | { type: 'maintain'; service: Service; isOn: boolean }
  | { type: 'revoke' | 'renew'; holder: Holder }
  | { type: 'restart-agent' | 'restart-program' | 'stop-servers' | 'start-servers' }

const healthy: Health = { status: 'passing', isInMaintenance: false }

export const firstHost: Host = {
  revoked: [],
  atAgent: { web: healthy, db: healthy },
  inCatalog: { web: healthy, db: healthy },
  endings: { web: ['answered'], db: ['answered'] },
  hasServers: true,
  knowsProgram: true,
}

export function applyToHost(before: Host, operation: TokenOperation): Host {
  const host = structuredClone(before)
  change(host, operation)
  const hasToken = (holder: Holder): boolean => !host.revoked.includes(holder)
  for (const service of services) {
    // Either token is enough. Without both, the checks in the catalog keep their last results.
    if (hasToken(service) || hasToken('agent')) host.inCatalog[service] = host.atAgent[service]
    // The cache of an agent may know its own services better than the catalog.
    const current = [host.inCatalog[service], host.atAgent[service]].map(endingAt)
    // The program keeps its last configuration, but the agent may learn late that the token is gone.
    const kept = hasToken('program') ? [] : host.endings[service]
    host.endings[service] = [...new Set([...kept, ...current])]
  }
  return host
}

/** What the agent cannot write, it announces by gossip. That can only take traffic away. */
export const getsTraffic = ({ inCatalog, atAgent }: Host, service: Service): boolean =>
  [inCatalog, atAgent].every((each) => endingAt(each[service]) === 'answered')

const endingAt = ({ status, isInMaintenance }: Health): Ending =>
  status === 'critical' || isInMaintenance ? 'failed' : 'answered'

function change(host: Host, operation: TokenOperation): unknown {
  const { atAgent, revoked } = host
  switch (operation.type) {
    case 'report':
      return (atAgent[operation.service] = { ...atAgent[operation.service], status: operation.status })
    case 'maintain':
      return (atAgent[operation.service] = { ...atAgent[operation.service], isInMaintenance: operation.isOn })
    case 'revoke':
      return (host.revoked = [...revoked, operation.holder])
    case 'renew':
      host.knowsProgram ||= operation.holder === 'program'
      return (host.revoked = revoked.filter((each) => each !== operation.holder))
    case 'restart-agent':
    case 'restart-program':
      return (host.knowsProgram = operation.type === 'restart-program')
    case 'stop-servers':
    case 'start-servers':
      return (host.hasServers = operation.type === 'start-servers')
  }
}
