/** Finds the address at which others can reach a service of this process. */
import { createSocket } from 'node:dgram'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { AgentSelf } from '../records/cluster.ts'
import { locate } from '../transport/request.ts'
import type { Client } from '../client.ts'
import { parseJson } from '../api/read.ts'

const isLoopback = (address: string): boolean => /^127\.|^::1$/.test(address)
const isAny = (address: string): boolean => address === '0.0.0.0' || address === '::' || address === ''

interface AgentPlace {
  /** The address of the agent's node; undefined if the token may not read it. */
  readonly node: string | undefined
  /** Our end of the connection, if it leaves this host or container. */
  readonly outward: string | undefined
}

/** Defaults to the address of the agent's node, which is this host. */
export async function ownAddress(client: Client, listensOn = ''): Promise<string> {
  const { node, outward } = await locateAgent(client)
  if (!isAny(listensOn)) {
    const hasOtherHosts = outward !== undefined || (node !== undefined && !isLoopback(node))
    if (isLoopback(listensOn) && hasOtherHosts) {
      const remedy = 'listen on all addresses, or set the address of the service'
      client.problem(
        new Error(`the service listens on ${listensOn} only, so other hosts cannot reach it; ${remedy}`),
      )
    }
    return listensOn
  }
  // The agent runs on another host or in a container: it reaches us where we would send from.
  const address = node === undefined || isOfThisHost(node) ? (outward ?? node ?? '') : await routeTo(node)
  if (listensOn === '0.0.0.0' && outward !== undefined && isIP(address) === 6) {
    throw new Error(
      `the service listens on IPv4 only, but the agent reaches it at ${address}; listen on ::, or set the address of the service`,
    )
  }
  return address
}

async function locateAgent({ http }: Client): Promise<AgentPlace> {
  const reply = await http.request({ ...locate('GET /v1/agent/self'), accept: [403] })
  const { status, body, localAddress, remoteAddress } = reply
  return {
    node: status === 403 ? undefined : parseJson<AgentSelf>(body).Member.Addr,
    outward: remoteAddress === undefined || isOfThisHost(remoteAddress) ? undefined : localAddress,
  }
}

function isOfThisHost(address: string): boolean {
  const own = Object.values(networkInterfaces()).flatMap((all) => all ?? [])
  return isLoopback(address) || own.some((one) => one.address === address)
}

/** The system chooses the address when a socket is connected. No packet is sent. */
function routeTo(address: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = createSocket(isIP(address) === 6 ? 'udp6' : 'udp4')
    socket.on('error', (error) => {
      socket.close()
      reject(
        new Error(`this host has no route to the agent at ${address}; set the address of the service`, {
          cause: error,
        }),
      )
    })
    socket.connect(9, address, () => {
      const own = socket.address().address
      socket.close()
      resolve(own)
    })
  })
}
