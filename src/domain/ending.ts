/** Why an instance leaves the catalog, as reported by whoever removes it. */
import type { QueryOf } from '../../sdk/src/transport/request.ts'

export const endingCauses = ['crashed', 'failing', 'stopped'] as const

export interface Ending {
  readonly cause: (typeof endingCauses)[number]
  /** A human-readable sentence. */
  readonly output: string
  readonly exitCode?: number
}

/** In characters. */
export const endingOutputLengthMax = 512

/** Windows has exit codes of 32 bits. */
export const isExitCode = (code: unknown): code is number =>
  Number.isInteger(code) && (code as number) >= 0 && (code as number) < 2 ** 32

/** For `/v1/catalog/deregister`. */
export function endingQuery({
  cause,
  output,
  exitCode,
}: Ending): Pick<QueryOf<'PUT /v1/catalog/deregister'>, 'cause' | 'output' | 'exit-code'> {
  return { cause, output: output.toWellFormed(), 'exit-code': exitCode }
}

/** Returns a suffix such as ` with exit code 1`. Empty if there is no code, or the output already mentions it. */
export function exitCodeBeside(output: string, exitCode: number | undefined): string {
  return exitCode === undefined || output.includes(`exit code ${exitCode}`)
    ? ''
    : ` with exit code ${exitCode}`
}
