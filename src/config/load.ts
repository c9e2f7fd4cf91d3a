import { Choices } from './choices.ts'
import type { AgentConfig } from './config.ts'
import { readConfigFiles, takeText, type Format, type Pipes } from './config-files.ts'
import { parseFlags, type FlagTable } from './flags.ts'
import { foreignSettings } from './foreign-settings.ts'
import type { Host } from './host.ts'
import { filesBeforeLocalConfig, missingKeyProblems, takeLocalConfig } from './image-variables.ts'
import { resolveForRunning } from './reload.ts'
import { resolveConfig } from './resolve.ts'
import { Resolver } from './resolver.ts'
import { flagOf, type Setting } from './setting.ts'
import type { Schema } from './settings.ts'
import type { Value } from './values.ts'

/** Flags that control how settings are loaded, and are not settings themselves. */
const loadingFlags = {
  dev: { kind: 'boolean', help: 'Run one server in memory on 127.0.0.1, to try Proconsul' },
  'config-file': {
    kind: 'list',
    value: 'FILE',
    help: 'Read settings from this HCL or JSON file; can be repeated',
    key: 'files',
  },
  'config-dir': {
    kind: 'list',
    value: 'FOLDER',
    help: 'Read every .hcl and .json file in this directory, in alphabetical order',
    key: 'files',
  },
  'config-format': {
    kind: 'text',
    value: 'FORMAT',
    help: 'Read all files as hcl or json, regardless of their names',
    key: 'format',
  },
  hcl: {
    kind: 'list',
    value: 'TEXT',
    help: 'Settings in HCL, which override flags; can be repeated',
    key: 'fragments',
  },
} as const satisfies FlagTable

interface LoadingValues {
  readonly dev?: boolean
  /** Files and directories in the order given. */
  readonly files?: readonly string[]
  readonly format?: string
  readonly fragments?: readonly string[]
}

/** Every flag of `agent` that has an effect. */
export function agentFlagsOf({ settings }: Schema): FlagTable {
  const flags = [...settings.values()].flatMap((each) =>
    each.entry.flag ? [[each.entry.flag, flagOf(each)] as const] : [],
  )
  return { ...loadingFlags, ...Object.fromEntries(flags) }
}

const foreignFlags: FlagTable = Object.fromEntries(
  [...foreignSettings].flatMap(([key, { flag, kind }]) => (flag ? [[flag, { key, kind, help: '' }]] : [])),
)

export interface Loaded {
  /** Undefined if there are problems. */
  readonly config: AgentConfig | undefined
  /** Files and directories that were read, in the order given. */
  readonly files: readonly string[]
  /** Values from files and flags. */
  readonly given: ReadonlyMap<Setting, Value>
  /** Valid but unwise or without effect; one sentence each. */
  readonly warnings: readonly string[]
  /** Errors that prevent the agent from starting, one sentence each. */
  readonly problems: readonly string[]
  /** `-help` was given; nothing else matters. */
  readonly help: boolean
}

/**
 * Applies defaults, then files in the order given, then flags, then the `-hcl` fragments; later values win. Lists are
 * appended, with those of flags first, as in Consul. Reads files and changes nothing.
 * For a reload, pass the `running` configuration: its values stay where a change needs a restart.
 */
export function loadConfig(
  argv: readonly string[],
  host: Host,
  schema: Schema,
  running?: AgentConfig,
): Loaded {
  return load({ argv, schema, pipes: new Map() }, host, running)
}

/** For a start that may have to load its configuration again, once the host is ready. */
export function configLoader(argv: readonly string[], schema: Schema): (host: Host) => Loaded {
  const pipes: Pipes = new Map()
  return (host) => load({ argv, schema, pipes }, host)
}

interface Sources {
  readonly argv: readonly string[]
  readonly schema: Schema
  readonly pipes: Pipes
}

function load({ argv, schema, pipes }: Sources, host: Host, running?: AgentConfig): Loaded {
  const flags = parseFlags(argv, { ...foreignFlags, ...agentFlagsOf(schema) })
  const {
    dev = false,
    files = [],
    format,
    fragments = [],
    ...given
  } = flags.values as LoadingValues & Readonly<Record<string, Value>>
  const choices = new Choices(schema)
  const { problems, warnings, withoutEffect } = choices
  problems.push(...flags.problems)
  if (flags.rest.length > 0) problems.push(`Unexpected extra arguments: [${flags.rest.join(' ')}]`)
  const [lists, others] = partition(Object.entries(given), ([, value]) => Array.isArray(value))
  for (const [key, value] of lists) choices.takeFlag(key, value)
  const { variables = {} } = host
  const [earlier, fileFormat] = [filesBeforeLocalConfig(files, variables), formatOf(format, problems)]
  readConfigFiles(files.slice(0, earlier), choices, fileFormat, pipes)
  takeLocalConfig(variables, choices)
  readConfigFiles(files.slice(earlier), choices, fileFormat, pipes)
  for (const [key, value] of others) choices.takeFlag(key, value)
  for (const text of fragments) takeText(text, { choices, name: '-hcl', format: 'hcl' })
  for (const feature of schema.features) feature.imply?.(choices, variables)
  const resolver = new Resolver(choices, { dev, host })
  const asWritten = resolveConfig(resolver)
  const config = running && problems.length === 0 ? resolveForRunning(running, resolver) : asWritten
  if (dev && asWritten.isSecured)
    problems.push(
      '-dev keeps nothing on disk, which a cluster key needs; use -server -bootstrap -data-dir=FOLDER',
    )
  if (!asWritten.gossip.encryptKey && !asWritten.isSecured) problems.push(...missingKeyProblems(variables))
  if (withoutEffect.size > 0)
    warnings.push(`these settings have no effect in this version: ${[...withoutEffect].join(', ')}`)
  return {
    config: problems.length > 0 ? undefined : freeze(config),
    files,
    given: choices.given,
    warnings,
    problems,
    help: flags.help,
  }
}

function formatOf(text: string | undefined, problems: string[]): Format | undefined {
  if (!text) return undefined
  if (text === 'hcl' || text === 'json') return text
  problems.push(`-config-format=${text}: expected hcl or json`)
  return undefined
}

function partition<T>(all: readonly T[], isMeant: (each: T) => boolean): [T[], T[]] {
  return [all.filter(isMeant), all.filter((each) => !isMeant(each))]
}

function freeze<T extends object>(value: T): T {
  for (const part of Object.values(value)) if (typeof part === 'object' && part !== null) freeze(part)
  return Object.freeze(value)
}
