/** Which names `auto_encrypt` may put into the certificate of a client. */

const hostName = /^(?:\*\.)?(?:[\w-]{1,63}\.)*[\w-]{1,63}$/

/** Why a client cannot have this DNS name; undefined if it can. */
export function whyNotForClients(name: string, domain: string): string | undefined {
  if (name.length > 253 || !hostName.test(name)) return 'it is not a host name'
  const suffix = `.${domain.replace(/\.$/, '')}`.toLowerCase()
  const lower = name.toLowerCase()
  if (!lower.endsWith(suffix)) return undefined
  // In any datacenter. With WAN federation, Consul also uses NODE.server.DATACENTER.DOMAIN.
  const label = lower.slice(0, -suffix.length).split('.').at(-2)
  return label === 'server' || label === '*' ? 'it would let a client pose as a server' : undefined
}
