/** Commands that print ACL records as text or JSON. */
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { exactText } from '../../../formats/exact-json.ts'
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand, type AgentCommand, type Call, type Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'

const outputFlags = {
  format: { kind: 'text', value: 'FORMAT', help: 'pretty or json (default pretty)' },
  meta: { kind: 'boolean', help: 'Also print hashes and indexes' },
  ...clusterFlags,
} as const satisfies FlagTable

interface RecordCommand<F extends FlagTable, Found> extends Omit<AgentCommand<F>, 'run'> {
  /** Reads or writes the record, or the list of them. */
  find(call: Call<F>): Promise<Found>
  text(found: Found, withMeta: boolean): string
  /** The part for `-format=json`, if that is not all. */
  json?(found: Found, cli: Call<F>['cli']): unknown
  /** The command takes arguments, and checks them itself. */
  readonly hasArguments?: true
}

export function recordCommand<F extends FlagTable, Found>(definition: RecordCommand<F, Found>): Command {
  const { find, text, json = (found) => found, hasArguments, ...rest } = definition
  return agentCommand({
    ...rest,
    flags: { ...definition.flags, ...outputFlags },
    async run(call) {
      const { format = 'pretty', meta = false } = call.flags as FlagValues<typeof outputFlags>
      // Validate before writing, because a second attempt would create a duplicate record.
      if (format !== 'pretty' && format !== 'json') {
        throw new CliError(`Unknown format: ${format}; choose pretty or json`)
      }
      if (!hasArguments) expectNoArguments(call)
      const found = await find(call as unknown as Call<F>)
      const output = format === 'json' ? exactText(json(found, call.cli), 4) : text(found, meta)
      if (output !== '') call.cli.print(`${output}\n`)
    },
  })
}

export function expectNoArguments({ args }: Pick<Call<FlagTable>, 'args'>): void {
  if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
}
