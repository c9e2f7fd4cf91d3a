import { isIP } from 'node:net'
import type { AgentConfig } from '../../config/config.ts'

type Advertised = Pick<AgentConfig, 'advertiseHost' | 'advertiseWanHost' | 'taggedAddresses'>

/** All addresses of a node, by tag. */
export function taggedAddressesOf(config: Advertised): Readonly<Record<string, string>> {
  const { advertiseHost: lan, advertiseWanHost: wan } = config
  return { lan, [`lan_ipv${isIP(lan)}`]: lan, wan, [`wan_ipv${isIP(wan)}`]: wan, ...config.taggedAddresses }
}
