/** What the commands for invitations and hosts have in common. */
import { CliError } from '../../cli-error.ts'
import { expectNoFlags } from '../../command.ts'

/** Such as `2030-04-05 15:04 UTC`. */
export const minuteOf = (time: string): string =>
  `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`

export function onlyArgument(args: readonly string[], what: string): string {
  expectNoFlags(args)
  if (args.length !== 1 || !args[0]) throw new CliError(`Expected one argument: ${what}`)
  return args[0]
}
