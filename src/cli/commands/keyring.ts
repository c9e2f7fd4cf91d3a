import type { Keyring } from '../../../sdk/src/gen/api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

const changes = {
  install: { method: 'POST', doing: 'Installing new gossip encryption key' },
  use: { method: 'PUT', doing: 'Changing primary gossip encryption key' },
  remove: { method: 'DELETE', doing: 'Removing gossip encryption key' },
} as const

export const keyring = agentCommand({
  purpose: 'Lists or changes the gossip encryption keys on all agents in all datacenters.',
  usage: '[flags]',
  examples: [
    ['List the installed keys', '-list'],
    ['Replace the key, step 1: install the new one', '-install=KEY'],
    ['Step 2: encrypt with the new key', '-use=KEY'],
    ['Step 3: remove the old key', '-remove=OLD_KEY'],
    ['Use the key from a reload now, without the agents that lack it', '-use=fingerprint:1a2b3c4d'],
  ],
  flags: {
    list: { kind: 'boolean', help: 'List all keys, and how many agents have each' },
    'list-primary': { kind: 'boolean', help: 'List the primary keys, and how many agents use each' },
    install: {
      kind: 'text',
      value: 'KEY',
      help: 'Install this key on all agents; generate it with proconsul keygen',
    },
    use: {
      kind: 'text',
      value: 'KEY',
      help: 'Encrypt with this key on all agents; it must be installed on all, unless you give its fingerprint',
    },
    remove: { kind: 'text', value: 'KEY', help: 'Remove this key from all agents; none may encrypt with it' },
    'relay-factor': {
      kind: 'number',
      value: 'COUNT',
      help: 'Relay each response through this many other members, for lossy networks; 0 to 5 (default 0)',
    },
    'local-only': { kind: 'boolean', help: 'With -list: only agents in this datacenter' },
  },
  errorPrefix: 'error',
  async run({ flags, api, cli }) {
    const { list = false, 'list-primary': listPrimary = false } = flags
    const wanted = (['install', 'use', 'remove'] as const).filter((name) => flags[name] !== undefined)
    if (wanted.length + Number(list) + Number(listPrimary) !== 1)
      throw new CliError('Exactly one of -list, -list-primary, -install, -use and -remove is needed')
    const query = {
      'relay-factor': flags['relay-factor'],
      'local-only': flags['local-only'] && 'true',
    } as const
    const [change] = wanted
    if (change === undefined) {
      cli.print(`==> Gathering installed ${listPrimary ? 'primary ' : ''}encryption keys...\n`)
      const pools = await api.call('GET /v1/operator/keyring', { query })
      cli.print(
        pools.map((pool) => describe(pool, listPrimary ? (pool.PrimaryKeys ?? {}) : pool.Keys)).join(''),
      )
      return
    }
    const { method, doing } = changes[change]
    cli.print(`==> ${doing}...\n`)
    const { body, json } = await api.send(`${method} /v1/operator/keyring`, {
      query,
      body: { Key: flags[change] ?? '' },
    })
    // Consul's agents report success only.
    const pools = body.length === 0 ? [] : json()
    for (const pool of pools) {
      const missed = Object.entries(pool.Messages ?? {})
      cli.printError(`${nameOf(pool)}: ${pool.NumNodes - missed.length}/${pool.NumNodes} nodes`)
      for (const [node, message] of missed) cli.printError(`  ${node}: ${message}`)
    }
  },
})

const nameOf = ({ WAN, Datacenter }: Keyring): string => (WAN ? 'WAN' : `${Datacenter} (LAN)`)

function describe(pool: Keyring, keys: Keyring['Keys']): string {
  const lines = Object.entries(keys).map(([key, nodes]) => `  ${key} [${nodes}/${pool.NumNodes}]\n`)
  return `\n${nameOf(pool)}:\n${lines.toSorted().join('')}`
}
