/** Describes who can use the port between agents according to the configuration. Shown at the start of an agent. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { AgentConfig } from './config.ts'

export interface PortSecurity {
  /** A phrase such as `encrypted, for agents with the gossip key`. */
  readonly summary: string
  /** A recommendation to improve security; undefined if there is none. */
  readonly advice: string | undefined
}

export function describeServerPort(config: AgentConfig): PortSecurity {
  if (config.isSecured)
    return { summary: 'encrypted, for servers with the cluster key and enrolled hosts', advice: undefined }
  const { summary, advice } = securityOf(config)
  const isPlainRefused = config.tls.internalRpc.verifyIncoming
  if (!config.limits.consulAgents || summary.startsWith('open')) return { summary, advice }
  if (config.tls.autoEncrypt.allowTls && !config.acl.enabled) {
    return {
      summary: 'open to everyone: anyone can get a certificate as a Consul agent',
      advice: 'with accept_consul_agents, auto_encrypt.allow_tls needs access control; encrypt is not enough',
    }
  }
  if (isPlainRefused) return { summary, advice }
  return {
    summary: `${summary}; Consul's protocol is open without encryption to hosts in the gossip pool`,
    advice:
      'give these agents certificates and set verify_incoming, or remove accept_consul_agents when they are replaced',
  }
}

function securityOf(config: AgentConfig): PortSecurity {
  const { internalRpc, autoEncrypt } = config.tls
  const { verifyIncoming, verifyServerHostname } = internalRpc
  if (verifyIncoming && autoEncrypt.allowTls && !hasGossipKey(config) && !config.acl.enabled) {
    return {
      summary: 'encrypted, but anyone can get a certificate',
      advice: 'auto_encrypt.allow_tls needs encrypt or access control, to authenticate clients',
    }
  }
  if (verifyIncoming) {
    const advice =
      'any agent with a certificate can pose as a server; set tls.internal_rpc.verify_server_hostname to prevent it'
    return {
      summary: 'encrypted, for agents with a certificate',
      advice: verifyServerHostname ? undefined : advice,
    }
  }
  if (!hasGossipKey(config)) {
    return {
      summary: 'open to everyone, not encrypted',
      advice:
        "secure a new cluster with 'proconsul keygen -cluster' and -cluster-key-file; in a running one, set encrypt on all agents; see docs/secured-cluster.md",
    }
  }
  if (!config.gossip.encryptVerifyIncoming) {
    return {
      summary: 'open to everyone, encrypted for agents with the gossip key',
      advice: 'remove encrypt_verify_incoming = false when all agents have the key',
    }
  }
  return {
    summary: 'encrypted, for agents with the gossip key',
    advice:
      'any host with the gossip key can pose as a server; certificates with verify_server_hostname prevent it',
  }
}

function hasGossipKey({ dataDir, gossip }: AgentConfig): boolean {
  if (gossip.encryptKey) return true
  return dataDir !== undefined && gossip.keepKeyring && existsSync(join(dataDir, 'serf', 'local.keyring'))
}
