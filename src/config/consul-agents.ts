/** Whether a server accepts agents of Consul. */
import type { Setting } from './settings.ts'

export const consulAgentSettings = {
  accept_consul_agents: {
    flag: 'accept-consul-agents',
    kind: 'boolean',
    reloads: true,
    help: 'Let client agents of Consul use this server; without certificates, only from hosts in the gossip pool',
  },
} as const satisfies Readonly<Record<string, Setting>>
