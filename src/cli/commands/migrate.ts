import { parseFlags, type FlagTable, type FlagValues } from '../../config/flags.ts'
import { type AgentApi, idleFlags, reachFlags } from '../agent-api.ts'
import { expectNoFlags, type Command } from '../command.ts'
import type { AgentSelf } from '../migrate/agent-status.ts'
import { Cluster } from '../migrate/cluster.ts'
import { Consul } from '../migrate/consul.ts'
import { Copier } from '../migrate/copier.ts'
import { separate } from '../migrate/addresses.ts'
import { findingsOf, type Facts, type Finding } from '../migrate/findings.ts'
import { follow, type Moved } from '../migrate/follow.ts'
import { inspect } from '../migrate/inspect.ts'
import { LeaderWatch } from '../migrate/leader-watch.ts'
import { NewCluster } from '../migrate/new-cluster.ts'
import { RetryPolicy } from '../migrate/retry-policy.ts'
import { Progress } from '../migrate/progress.ts'
import { countsText, namesText, reportJson, reportText } from '../migrate/report.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

const flags = {
  copy: { kind: 'boolean', help: 'Copy everything, and follow changes until Consul is stopped' },
  force: { kind: 'boolean', help: 'With -copy, replace data that the new cluster already has' },
  'others-stopped': {
    kind: 'boolean',
    help: 'With -copy, assume that unresponsive Consul servers are stopped, not just unreachable from here',
  },
  format: { kind: 'text', value: 'FORMAT', help: 'pretty or json (default pretty)' },
} as const satisfies FlagTable

const consulFlags = {
  'consul-token': { kind: 'text', value: 'TOKEN', help: 'Consul management token' },
  'consul-token-file': { kind: 'text', value: 'FILE', help: 'File with that token' },
  'consul-ca-file': {
    kind: 'text',
    value: 'FILE',
    help: 'PEM file with trusted CA certificates',
  },
  'consul-ca-path': { kind: 'text', value: 'FOLDER', help: 'Folder with such files' },
  'consul-client-cert': { kind: 'text', value: 'FILE', help: 'Client certificate' },
  'consul-client-key': { kind: 'text', value: 'FILE', help: 'Its key' },
  'consul-tls-server-name': {
    kind: 'text',
    value: 'NAME',
    help: "Expected name in Consul's certificate",
  },
} as const satisfies FlagTable

const newFlags = {
  ...reachFlags,
  'http-addr': {
    kind: 'list',
    value: 'ADDRESSES',
    help: 'Addresses of agents, repeated or separated by commas; also CONSUL_HTTP_ADDR (default 127.0.0.1:8500)',
  },
} as const satisfies FlagTable

const table = { ...flags, ...consulFlags, ...newFlags, ...idleFlags }
type Values = FlagValues<typeof table>

export const migrate: Command = {
  help: {
    purpose:
      'Moves a Consul cluster to this one. Without -copy, only reports what will move and what will be different.',
    usage: '[flags] CONSUL_ADDRESS...',
    exitCodes: {
      1: 'The command failed, or records are missing after the copy',
      2: 'The report has a blocker',
    },
    examples: [
      ['Inspect a Consul cluster without changing anything', 'http://10.0.0.1:8500'],
      [
        'Copy it to the new cluster, and follow changes until the switch',
        '-copy -http-addr=http://10.0.1.1:8500 http://10.0.0.1:8500',
      ],
    ],
    flags: {
      'Flags of this command': flags,
      'Flags for connecting to Consul, by default the same as for the new cluster': consulFlags,
      'Flags for connecting to the new cluster': newFlags,
    },
  },
  async run(argv, cli) {
    const { values, rest, help, problems } = parseFlags(argv, table)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    const { format = 'pretty' } = values
    if (!/^(pretty|json)$/.test(format)) throw new CliError(`-format=${format}: expected pretty or json`)
    expectNoFlags(rest)
    const addresses = separate(rest)
    if (addresses.length === 0)
      throw new CliError('Missing CONSUL_ADDRESS argument, such as http://10.0.0.1:8500')
    const { environment } = cli
    const consul = new Consul({
      addresses,
      flags: consulReach(values),
      environment,
      errorPrefix: 'Error querying Consul',
    })
    return values.copy ? copy(consul, values, cli) : report(consul, values, cli)
  },
}

/** The token and certificates of the new cluster often work for Consul too. */
function consulReach(values: Values): Values {
  const own = Object.keys(consulFlags).flatMap((flag) => {
    const value = values[flag as keyof typeof consulFlags]
    return value && !flag.startsWith('consul-token') ? [[flag.slice('consul-'.length), value]] : []
  })
  return { ...withConsulToken(values), ...Object.fromEntries(own) }
}

function withConsulToken(values: Values): Values {
  const { 'consul-token': token, 'consul-token-file': file, 'token-file': _, ...others } = values
  if (file) return { ...others, 'token-file': file }
  return token ? { ...others, token } : values
}

async function report(consul: Consul, values: Values, cli: CliEnvironment): Promise<number> {
  const ours = await newClusterOf(values, cli)
    .self()
    .catch(() => undefined)
  const facts = await inspected({ consul, ours, attemptsMax: 7 }, cli)
  const findings = findingsOf(facts)
  const where =
    (values['http-addr'] && separate(values['http-addr']).join(',')) ??
    (facts.ours ? undefined : 'NEW_SERVER:8500')
  const next = `${cli.program} migrate -copy ${where === undefined ? '' : `-http-addr=${where} `}${consul.given}`
  const shown = { address: consul.given, facts, findings, next }
  cli.print(values.format === 'json' ? reportJson(shown) : reportText(shown))
  return findings.some(isBlocking) ? 2 : 0
}

interface Inspection {
  readonly consul: Consul
  readonly ours: AgentSelf | undefined
  readonly attemptsMax?: number
}

/** Waits for an election, but not for an agent at a wrong address. */
async function inspected(
  { consul, ours, attemptsMax }: Inspection,
  { printError }: CliEnvironment,
): Promise<Facts> {
  await consul.find()
  return new RetryPolicy({ attemptsMax }).repeat(() => inspect(consul, ours), printError)
}

const isBlocking = ({ importance }: Finding): boolean => importance === 'solve'

async function copy(consul: Consul, values: Values, cli: CliEnvironment): Promise<number> {
  const newCluster = newClusterOf(values, cli)
  const ours = await newCluster.self()
  const facts = await inspected({ consul, ours }, cli)
  const watch = new LeaderWatch(consul, values['others-stopped'] ?? false)
  const progress = new Progress(cli)
  for (const { text, names } of findingsOf(facts).filter(isBlocking)) {
    cli.printError(`Warning: ${text}${names.length > 0 ? `: ${namesText(names)}` : ''}`)
  }
  const copier = new Copier(newCluster, values.force ?? false)
  const agentAt = (address: string): AgentApi => consul.agentAt(address)
  const moved = await Promise.race([follow({ watch, copier, progress, agentAt }), cli.nextStop()]).finally(
    () => watch.stop(),
  )
  if (typeof moved === 'string') {
    throw new CliError(
      'Stopped. The new cluster has the last copy, and Consul is unchanged. Start again at any time; it may need -force.',
    )
  }
  cli.print(values.format === 'json' ? movedJson(moved) : movedText(moved))
  return moved.missing.length > 0 ? 1 : 0
}

function newClusterOf(values: Values, { environment }: CliEnvironment): NewCluster {
  const { PROCONSUL_HTTP_ADDR: own, CONSUL_HTTP_ADDR: fallback } = environment
  const typed = separate(values['http-addr'] ?? [])
  const addresses = typed.length > 0 ? typed : separate([own || fallback || '127.0.0.1:8500'])
  const errorPrefix = 'Error querying the new cluster'
  const withTokens = [...new Set([values, withConsulToken(values)])]
  return new NewCluster(
    withTokens.map((flags) => new Cluster({ addresses, flags, environment, errorPrefix })),
  )
}

function movedText({ content, missing, lastServer }: Moved): string {
  if (missing.length > 0) {
    return `The new cluster differs from Consul in ${namesText(missing)}.\nStart the other Consul servers to go back.\n`
  }
  return (
    `The new cluster is ready. It has everything that Consul had: ${countsText(content)}.\n` +
    `Now stop Consul at ${lastServer} too, and start Proconsul on the other hosts, or point them to the new servers.\n`
  )
}

function movedJson({ content, missing, lastServer }: Moved): string {
  const shown = { Records: Object.fromEntries(content.counts), Missing: missing, LastServer: lastServer }
  return `${JSON.stringify(shown, undefined, 2)}\n`
}
