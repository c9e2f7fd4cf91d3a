/** What the commands for configuration share: their exit codes, arguments, and output as text or JSON. */
import { counted } from '../../base/counted.ts'
import { printable } from '../../formats/printable.ts'
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { isGoodName } from '../../key-plan/plan.ts'
import { clusterFlags, type reachFlags } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import { agentCommand, expectNoFlags, type AgentCommand, type Call, type Command } from '../command.ts'
import type { CliEnvironment } from '../environment.ts'

export const exit = {
  done: 0,
  failed: 1,
  differs: 2,
  noMatch: 2,
  conflict: 3,
  rolledBack: 4,
  unsettled: 5,
} as const

export const exitsOfWrites: Readonly<Record<number, string>> = {
  [exit.failed]: 'The command failed, and wrote nothing',
  [exit.conflict]: 'A key or the plan has changed, and nothing was written',
  [exit.unsettled]: 'The change is partial, unverified or unconfirmed, or could not be undone',
}

export const refusal = (sentence: string, code: number = exit.failed): CliError =>
  new CliError(`Error! ${printable(sentence)}`, code)

export class Report {
  readonly isJson: boolean
  /** The JSON document, which is printed when the command ends. */
  readonly fields: Record<string, unknown> = {}
  readonly #cli: CliEnvironment

  constructor(cli: CliEnvironment, isJson: boolean) {
    this.#cli = cli
    this.isJson = isJson
  }

  /** A result, in both formats. */
  show(fields: object, lines: readonly string[]): void {
    Object.assign(this.fields, fields)
    if (!this.isJson) this.#cli.print(lines.map((line) => `${printable(line)}\n`).join(''))
  }

  /** Progress that must be seen even if the command is killed. */
  say(line: string, fields: object = {}): void {
    this.show(fields, [line])
    if (this.isJson) this.#cli.printError(printable(line))
  }

  warn(line: string): void {
    ;((this.fields['Warnings'] ??= []) as string[]).push(line)
    this.#cli.printError(`Warning: ${printable(line)}`)
  }

  end(Namespace: string | undefined, ExitCode: number, error?: string): void {
    if (!this.isJson) return
    const json = JSON.stringify({ Namespace, ...this.fields, Error: error, ExitCode }, undefined, 2)
    this.#cli.print(`${json.replaceAll(/[^\n]+/g, printable)}\n`)
  }
}

const sharedFlags = {
  format: { kind: 'text', value: 'FORMAT', help: 'Output format: pretty (default) or json' },
  datacenter: clusterFlags.datacenter,
} as const satisfies FlagTable

export interface KeyCall<F extends FlagTable = Record<never, never>> extends Omit<Call<F>, 'flags'> {
  readonly flags: FlagValues<F> & FlagValues<typeof sharedFlags & typeof clusterFlags & typeof reachFlags>
  readonly report: Report
}

interface KeyCommand<F extends FlagTable> extends Omit<AgentCommand<F>, 'run' | 'errorPrefix'> {
  readonly argumentCount: readonly [min: number, max: number]
  run(call: KeyCall<F>): Promise<number>
}

export function keyCommand<F extends FlagTable>(definition: KeyCommand<F>): Command {
  const [min, max] = definition.argumentCount
  return agentCommand<FlagTable>({
    ...definition,
    flags: { ...definition.flags, ...sharedFlags },
    errorPrefix: 'Error querying Consul agent',
    async run(call) {
      const { format = 'pretty', stale } = call.flags as KeyCall['flags']
      if (format !== 'pretty' && format !== 'json')
        throw refusal(`Invalid -format=${format}; use pretty or json`)
      const report = new Report(call.cli, format === 'json')
      try {
        expectNoFlags(call.args.slice(1))
        if (call.args.length < min || call.args.length > max)
          throw refusal(`Expected ${definition.usage}, but got ${counted(call.args.length, 'argument')}`)
        if (stale && !('stale' in definition.flags))
          throw refusal('A plan needs the current keys; remove -stale')
        const code = await definition.run({ ...call, report } as KeyCall<F>)
        report.end(call.api.namespace, code)
        return code
      } catch (error) {
        if (error instanceof CliError) report.end(call.api.namespace, error.exitCode, error.message)
        throw error
      }
    },
  })
}

/** Returns it with a final slash, or empty for the root. An unset variable in a script must not mean all keys. */
export function prefixOf(typed = ''): string {
  if (typed === '') throw refusal('The prefix is empty; for all keys, write /')
  if (typed === '/') return ''
  if (typed.startsWith('kv:'))
    throw refusal(
      `Only a source starts with kv:; remove that from ${typed}, or write /${typed} if it is part of the name`,
    )
  const prefix = typed.replace(/^\//, '').replace(/\/?$/, '/')
  if (isGoodName(prefix)) return prefix
  throw refusal(
    `Invalid prefix "${typed}"; remove control characters, backslashes, and empty, . or .. segments`,
  )
}
