/** Prints namespaces as text or JSON. */
import type { Namespace, NamespaceUsage } from '../../../../sdk/src/gen/api.ts'
import { formatBytes } from '../../../formats/bytes.ts'
import { exactText } from '../../../formats/exact-json.ts'
import { printable } from '../../../formats/printable.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'

export const outputFlags = {
  format: { kind: 'text', value: 'FORMAT', help: 'Output format: pretty (default) or json' },
  'show-meta': { kind: 'boolean', help: 'Also print the Raft indexes' },
} as const satisfies FlagTable

/** Where `-meta` sets no metadata, Consul gives it this meaning. */
export const metaAlias = {
  meta: { kind: 'boolean', key: 'show-meta', help: 'Alias for -show-meta' },
} as const satisfies FlagTable

type Formatter = (found: Namespace | readonly Namespace[]) => string

/** Rejects an unknown format, so call it before a write. */
export function formatterOf({
  format = 'pretty',
  'show-meta': showsIndexes = false,
}: FlagValues<typeof outputFlags>): Formatter {
  if (format === 'json') return (found) => `${exactText(found, 4)}\n`
  if (format !== 'pretty') throw new CliError(`Invalid -format=${format}; use pretty or json`)
  return (found) =>
    [found]
      .flat()
      .map((each) => textOf(each, showsIndexes))
      .join('\n')
}

function textOf(namespace: Namespace, showsIndexes: boolean): string {
  const { Name, Description, Meta, MaxBytes, Production, Usage, CreateIndex, ModifyIndex } = namespace
  const lines = [
    `Name: ${Name}`,
    ...(Production ? ['Production: true'] : []),
    ...section('Description', Description ? [Description] : []),
    ...section(
      'Meta',
      Object.entries(Meta ?? {}).map((pair) => pair.join('=')),
    ),
    ...(MaxBytes ? [`Max Size: ${formatBytes(MaxBytes)}`] : []),
    ...section('Usage', Usage ? usageLines(Usage) : []),
    ...(showsIndexes ? [`Create Index: ${CreateIndex}`, `Modify Index: ${ModifyIndex}`] : []),
  ]
  return lines.map((line) => `${printable(line)}\n`).join('')
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `   ${line}`)]
}

function usageLines(usage: NamespaceUsage): string[] {
  const { Bytes, LimitBytes } = usage
  const share = LimitBytes
    ? ` of ${formatBytes(LimitBytes)} (${Math.floor((100 * Bytes) / LimitBytes)}%)`
    : ''
  const counts = (['Keys', 'Services', 'Instances', 'Sessions', 'Nodes'] as const).map(
    (name) => `${name}: ${usage[name]}`,
  )
  return [`Size: ${formatBytes(Bytes)}${share}`, counts.join(', ')]
}
