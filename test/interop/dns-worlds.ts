/** The settings with which DNS is compared. */
import type { Zone } from './differences.ts'

export interface World {
  readonly title: string
  readonly number: number
  /** Both domains have the same length: as many records fit. */
  readonly config: { readonly domain: string; readonly alt_domain: string; readonly dns_config?: object }
  readonly zone: Zone
}

export const worlds: readonly World[] = [
  {
    title: 'default settings',
    number: 1,
    config: { domain: 'consul', alt_domain: 'second' },
    zone: {
      soa: 'DOMAIN. 0 SOA ns.DOMAIN. hostmaster.DOMAIN. NOW 3600 600 86400 0',
      nodeTtl: 0,
      isShortened: true,
    },
  },
  {
    title: 'every setting changed',
    number: 2,
    config: {
      domain: 'one.test',
      alt_domain: 'two.test',
      dns_config: {
        only_passing: true,
        enable_truncate: true,
        node_ttl: '10s',
        service_ttl: { web: '5s', 'd*': '7s', '*': '3s' },
        udp_answer_limit: 5,
        a_record_limit: 4,
        enable_additional_node_meta_txt: false,
        disable_compression: true,
        soa: { refresh: 1, retry: 2, expire: 3, min_ttl: 4 },
      },
    },
    zone: { soa: 'DOMAIN. 4 SOA ns.DOMAIN. hostmaster.DOMAIN. NOW 1 2 3 4', nodeTtl: 10, isShortened: false },
  },
]
