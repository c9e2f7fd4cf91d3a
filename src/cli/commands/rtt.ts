import type { NodeCoordinate } from '../../../sdk/src/gen/api.ts'
import { roundTripMs } from '../../domain/coordinate.ts'
import type { AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const rtt = agentCommand({
  purpose: 'Estimates the round-trip time between two nodes.',
  usage: '[flags] NODE [NODE]',
  examples: [
    ["From the agent's own node to another", 'web-1'],
    ['Between servers of two datacenters', '-wan s1.dc1 s2.dc2'],
  ],
  flags: { wan: { kind: 'boolean', help: 'Between servers, each written as NODE.DATACENTER' } },
  errorPrefix: 'Error getting coordinates',
  async run({ flags, args, api, cli }) {
    const [one, other] = args
    if (one === undefined || args.length > 2) throw new CliError('One or two node names must be specified')
    if (flags.wan && args.some((name) => !/^[^.].*\../.test(name)))
      throw new CliError('Node names must be specified as <node name>.<datacenter> with -wan')
    const coordinates = flags.wan ? await serverCoordinates(api) : await nodeCoordinates(api)
    const pair = [one, other ?? (await ownName(api, flags.wan === true))] as const
    const [from, to] = pair.map((name) => {
      const coordinate = coordinates.get(name.toLowerCase())
      if (!coordinate) throw new CliError(`Could not find a coordinate for node "${name}"`)
      const { Vec: vec, Error: error, Adjustment: adjustment, Height: height } = coordinate
      return { vec, error, adjustment, height }
    })
    const ms = from && to && roundTripMs(from, to)
    if (ms === undefined) throw new CliError(`${pair.join(' and ')} have incompatible coordinates`)
    const kind = flags.wan ? 'WAN' : 'LAN'
    cli.print(`Estimated ${pair.join(' <-> ')} rtt: ${ms.toFixed(3)} ms (using ${kind} coordinates)\n`)
  },
})

type Coordinates = ReadonlyMap<string, NodeCoordinate['Coord']>

async function nodeCoordinates(api: AgentApi): Promise<Coordinates> {
  const rows = await api.call('GET /v1/coordinate/nodes')
  return new Map(rows.map(({ Node, Coord }) => [Node.toLowerCase(), Coord]))
}

async function serverCoordinates(api: AgentApi): Promise<Coordinates> {
  const datacenters = await api.call('GET /v1/coordinate/datacenters')
  return new Map(
    datacenters.flatMap(({ Datacenter, Coordinates }) =>
      Coordinates.map(({ Node, Coord }) => [`${Node}.${Datacenter}`.toLowerCase(), Coord]),
    ),
  )
}

async function ownName(api: AgentApi, inWan: boolean): Promise<string> {
  const { Config } = await api.call('GET /v1/agent/self')
  return inWan ? `${Config.NodeName}.${Config.Datacenter}` : Config.NodeName
}
