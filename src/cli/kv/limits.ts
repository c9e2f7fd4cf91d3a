/** A plan holds its source and its target in memory. */
import type { CliError } from '../cli-error.ts'
import { refusal } from './report.ts'

const mebibyte = 2 ** 20
export const sideKeysMax = 200_000
export const sideBytesMax = 256 * mebibyte
/** Far above the servers' default for a value. */
export const fileBytesMax = 8 * mebibyte

const remedy = 'choose a narrower prefix or a smaller source'

export const tooLarge = (what: string, bytesMax: number): CliError =>
  refusal(`${what} has more than ${bytesMax / mebibyte} MiB; ${remedy}`)

export function checkSize(what: string, keys: number, bytes: number, bytesMax = sideBytesMax): void {
  if (keys > sideKeysMax) throw refusal(`${what} has more than ${sideKeysMax} entries; ${remedy}`)
  if (bytes > bytesMax) throw tooLarge(what, bytesMax)
}
