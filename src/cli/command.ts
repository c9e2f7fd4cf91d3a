/** The command interface, and a helper for the common case: parse flags, send requests to an agent, print text. */
import { parseFlags, type FlagTable, type FlagValues } from '../config/flags.ts'
import { AgentApi, idleFlags, reachFlags } from './agent-api.ts'
import { CliError } from './cli-error.ts'
import type { CliEnvironment } from './environment.ts'

export interface Help {
  /** One sentence. */
  readonly purpose: string
  /** Follows the name of the command. Words in capitals stand for arguments. */
  readonly usage: string
  readonly examples: readonly (readonly [task: string, line: string])[]
  /** The meaning of each, unless it is the usual one: 0 for success, and 1 for a failure. */
  readonly exitCodes?: Readonly<Record<number, string>> | undefined
  /** Flags, grouped by their heading in the help. */
  readonly flags: Readonly<Record<string, FlagTable>>
}

export interface Command {
  readonly help: Help
  /** Resolves with the exit code, or with `help` to print the help instead. */
  run(argv: readonly string[], cli: CliEnvironment): Promise<number | 'help'>
}

/** A row of a table of commands. */
export interface Entry {
  readonly purpose: string
  /** Commands are loaded on demand, because most need only a few modules. */
  load(): Promise<Command>
}

export interface Call<F extends FlagTable> {
  readonly flags: FlagValues<F>
  readonly args: readonly string[]
  readonly api: AgentApi
  readonly cli: CliEnvironment
}

export interface AgentCommand<F extends FlagTable> extends Omit<Help, 'flags'> {
  readonly flags: F
  /** Begins the error message when the agent does not respond or rejects the request. */
  readonly errorPrefix: string
  /** No token is sent, regardless of flags and environment. */
  readonly isAnonymous?: true
  /** Resolves with the exit code, 0 by default. Throws a `CliError` to end with an error message. */
  run(call: Call<F>): Promise<number | void>
}

/** A command that sends requests to a running agent. */
export function agentCommand<F extends FlagTable>(definition: AgentCommand<F>): Command {
  const { purpose, usage, examples, exitCodes, flags, errorPrefix, isAnonymous = false } = definition
  const ownFlags = Object.keys(flags).length > 0 ? { 'Flags of this command': flags } : {}
  const takesArguments = /(?:^|[ [])[A-Z]/.test(usage)
  return {
    help: {
      purpose,
      usage,
      examples,
      exitCodes,
      flags: { ...ownFlags, 'Flags for connecting to an agent': reachFlags },
    },
    async run(argv, cli) {
      const parsed = parseFlags(argv, { ...flags, ...reachFlags, ...idleFlags })
      if (parsed.help) return 'help'
      if (parsed.problems.length > 0) throw new CliError(parsed.problems.join('\n'))
      const surplus = takesArguments ? [] : parsed.rest
      expectNoFlags(surplus)
      if (surplus[0]?.toLowerCase() === 'false')
        throw new CliError(`Unexpected argument "${surplus[0]}"; to turn a flag off, write -NAME=false`)
      const { environment } = cli
      const api = new AgentApi({ flags: parsed.values, environment, errorPrefix, isAnonymous })
      const code = await definition.run({
        flags: parsed.values as FlagValues<F>,
        args: parsed.rest,
        api,
        cli,
      })
      if (surplus.length > 0)
        cli.printError(`Warning: this command takes no arguments, and has ignored: ${surplus.join(' ')}`)
      return code ?? 0
    },
  }
}

/** For arguments that cannot begin with a dash. Without a misplaced flag, the command might change something else. */
export function expectNoFlags(args: readonly string[]): void {
  const flag = args.find((arg) => /^--?[a-z]/.test(arg))
  if (flag !== undefined)
    throw new CliError(`Flags must come before arguments, but ${flag.replace(/=.*/s, '')} follows one`)
}
