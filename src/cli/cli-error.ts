/** Ends a command with an error message on stderr. */
export class CliError extends Error {
  override readonly name = 'CliError'
  readonly exitCode: number
  /** The error code from the agent's response. */
  readonly errorCode: string | undefined

  constructor(sentence: string, exitCode = 1, errorCode?: string) {
    super(sentence)
    this.exitCode = exitCode
    this.errorCode = errorCode
  }
}

/** The same request may succeed later, or at another agent. */
export class TransientCliError extends CliError {}

/** Picks the error to show after several agents failed: if any error is transient, a retry makes sense. */
export function primaryError(problems: readonly unknown[]): unknown {
  return problems.find((each) => each instanceof TransientCliError) ?? problems[0]
}
