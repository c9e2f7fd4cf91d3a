/** The flags that several peering commands have. */
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'

export const peerFlag = {
  name: { kind: 'text', value: 'NAME', help: 'Our name for the peer; required' },
} as const satisfies FlagTable

export const formatFlag = {
  format: { kind: 'text', value: 'FORMAT', help: 'Output format: pretty (default) or json' },
} as const satisfies FlagTable

export function required(flag: string, value: string | undefined): string {
  if (!value) throw new CliError(`Missing the required -${flag} flag`)
  return value
}

/** Rejects an unknown format, so call it before a write: a second token would cancel the first. */
export function wantsJson({ format = 'pretty' }: FlagValues<typeof formatFlag>): boolean {
  if (format !== 'pretty' && format !== 'json')
    throw new CliError(`Invalid -format=${format}; use pretty or json`)
  return format === 'json'
}

export function commaSeparated(flag: string, value: string): string[] {
  const items = value.split(',').map((item) => item.trim())
  if (items.includes('')) throw new CliError(`Invalid -${flag}=${value}; an item of the list is empty`)
  return [...new Set(items)]
}
