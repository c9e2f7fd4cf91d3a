/** The configuration and the application of a host. Both also work with a real agent. */
import { createSocket } from 'node:dgram'
import type { Stop } from '../../src/base/stop.ts'
import { encodeQuestion } from '../../test/support/dns-client.ts'
import { servicesOf, type Identity } from '../identity.ts'
import { homeOf, instancesPerHost, sharedToken, type ClientSetup } from './orders.ts'

const followedServices = 2
/** The cache answers them, so more lookups would cost the servers nothing. */
const lookupEveryMs = 10_000
const dnsPort = 8600

/** All but the agent's name, addresses and data directory. */
export function flagsOf(number: number, { id }: Identity, setup: ClientSetup): readonly string[] {
  const { servers, security, namespaces, flags } = setup
  const home = homeOf(number, namespaces)
  const token = security?.tokens === 'own' ? id : sharedToken
  const services = servicesOf(number, instancesPerHost).map(
    (name) =>
      `-hcl=service { name = "${name}" port = 8080 tags = ["v1"] meta { team = "a" } check { ttl = "24h" status = "passing" } }`,
  )
  const acl = `-hcl=acl { enabled = true default_policy = "deny" tokens { default = "${token}" } }`
  return [
    `-node-id=${id}`,
    ...servers.map((host) => `-retry-join=${host}`),
    ...(home ? [`-hcl=default_namespace = "${home}"`] : []),
    ...(security ? [`-encrypt=${security.key}`, acl] : []),
    ...services,
    ...flags,
  ]
}

const socket = createSocket('udp4').unref()

/** Looks up services in the DNS of the agent at this address, which therefore follows them and keeps resolving its token. */
export function startApplication(number: number, { address }: Identity): Stop {
  // The tenth host after this one has the same namespace, so its services have instances there.
  const questions = servicesOf(number + 10, followedServices).map((name) =>
    encodeQuestion({ name: `${name}.service.consul`, type: 'A' }),
  )
  const lookUp = (): void => questions.forEach((question) => socket.send(question, dnsPort, address))
  lookUp()
  const timer = setInterval(lookUp, lookupEveryMs)
  return () => clearInterval(timer)
}
