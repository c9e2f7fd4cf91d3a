import { parseFlags, type FlagTable } from '../../config/flags.ts'
import { RegistryError } from '../../base/failure.ts'
import { columns } from '../columns.ts'
import type { Command } from '../command.ts'
import { CliError } from '../cli-error.ts'
import type { RaftData, Voter, CliEnvironment } from '../environment.ts'

const flags = {
  'data-dir': {
    kind: 'list',
    value: 'FOLDER',
    help: 'Data directory of a surviving server whose agent is stopped; can be repeated',
  },
  datacenter: {
    kind: 'text',
    value: 'NAME',
    help: 'Datacenter of the cluster (default: the one in the log)',
  },
  apply: { kind: 'boolean', help: 'Perform the recovery; without this flag nothing is changed' },
} as const satisfies FlagTable

export const recover: Command = {
  help: {
    purpose: 'Restores a cluster after a permanent loss of most of its servers, with the surviving ones.',
    usage: '[flags]',
    examples: [
      ['Show what would be kept and lost', '-data-dir=/var/lib/proconsul'],
      ['Recover, then start the agent', '-data-dir=/var/lib/proconsul -apply'],
    ],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { values, rest, help, problems } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    const { 'data-dir': dataDirs = [], datacenter, apply = false } = values
    if (dataDirs.length === 0 || rest.length > 0) {
      throw new CliError('Set -data-dir to the data directory of each surviving server')
    }
    const plan = planRecovery(await readAll(cli, dataDirs, datacenter))
    cli.print(describe(plan))
    if (plan.suffices) return 0
    if (!apply) {
      cli.print('\nNothing was changed. To recover with this result, run the command again with -apply.\n')
      return 0
    }
    for (const { dataDir } of plan.found) await cli.recovery.write(dataDir, plan.servers)
    cli.print(
      '\nDone. Start the agents of these directories now. Never start a missing server with its old data:\n' +
        'move its data directory aside first, and it joins as a new server.\n',
    )
    return 0
  },
}

async function readAll(
  { recovery }: CliEnvironment,
  dataDirs: readonly string[],
  datacenter: string | undefined,
): Promise<RaftData[]> {
  const found: RaftData[] = []
  try {
    for (const dataDir of dataDirs) found.push(await recovery.read(dataDir, datacenter))
  } catch (error) {
    if (error instanceof RegistryError) throw new CliError(`Error reading a data directory: ${error.message}`)
    throw error
  }
  return found
}

interface Plan {
  /** The most up-to-date first. It becomes the leader, and the others copy its log. */
  readonly found: readonly RaftData[]
  /** The Raft group after the recovery. */
  readonly servers: readonly Voter[]
  readonly missing: readonly Voter[]
  /** The surviving servers are a majority and need no recovery. */
  readonly suffices: boolean
}

function planRecovery(remains: readonly RaftData[]): Plan {
  const found = remains.toSorted((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex)
  const group = found[0]?.servers ?? []
  const outsider = found.find(({ id }) => !group.some((server) => server.id === id))
  if (outsider) {
    throw new CliError(
      `The server of ${outsider.dataDir} belongs to no cluster, or not to the cluster of ${found[0]?.dataDir}; ` +
        'leave it out, and keep its directory until the cluster works and has your data',
    )
  }
  const isFound = ({ id }: Voter): boolean => found.some((server) => server.id === id)
  const voters = group.filter(({ voter }) => voter)
  // All surviving servers become voters; otherwise there might be none.
  const servers = group.filter(isFound).map((server) => ({ ...server, voter: true }))
  return {
    found,
    servers,
    missing: voters.filter((voter) => !isFound(voter)),
    suffices: voters.filter(isFound).length > voters.length / 2,
  }
}

function describe({ found, servers, missing, suffices }: Plan): string {
  const addressOf = (id: string): string => servers.find((server) => server.id === id)?.address ?? ''
  const rows = found.map(({ dataDir, id, lastIndex, lastTerm, commit }) => [
    dataDir,
    addressOf(id),
    id,
    lastIndex,
    lastTerm,
    commit,
  ])
  const table = columns([
    ['Data directory', 'Address', 'ID', 'Last entry', 'Term', 'Surely committed'],
    ...rows,
  ])
  if (suffices) {
    return `${table}\nThese servers form a quorum, so the cluster needs no recovery. Start their agents.\n`
  }
  const [best] = found as [RaftData, ...RaftData[]]
  return (
    `${table}\nMissing: ${missing.map(({ address }) => address).join(', ')}\n` +
    `Kept:    all log entries up to ${best.lastIndex}, from ${best.dataDir}\n` +
    `Lost:    any later entries that only the missing servers had\n`
  )
}
