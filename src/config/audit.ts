/** The audit log, configured as in Consul Enterprise. */
import { parseDurationMs } from '../base/duration.ts'
import type { LogFileConfig } from './log.ts'
import type { Resolver } from './resolver.ts'
import { setting } from './setting.ts'
import { isObject, type Block } from './values.ts'

export const audit = setting('audit', {
  kind: 'blocks',
  help: 'Record every request in files: `enabled`, and a `sink` for each file',
  example: '{ enabled = true, sink = { main = { path = "/var/log/proconsul/audit.json" } } }',
  convert: auditFiles,
})

/** The allowed values of a sink's fields. Fields with only one value exist for compatibility with Consul. */
const fixed = { type: 'file', format: 'json', delivery_guarantee: 'best-effort' } as const
const sinkFields = [...Object.keys(fixed), 'path', 'rotate_bytes', 'rotate_duration', 'rotate_max_files']

/** Returns the audit files to write; none if auditing is disabled. */
function auditFiles(blocks: readonly Block[], { problems }: Resolver): readonly LogFileConfig[] {
  const refuse = (reason: string): void => void problems.push(`audit: ${reason}`)
  const unknown = blocks.flatMap(Object.keys).find((name) => !['enabled', 'sink'].includes(name))
  if (unknown !== undefined) refuse(`unknown field ${unknown}; expected enabled or sink`)
  if (!blocks.some(({ enabled }) => enabled === true)) return []
  const sinks = blocks
    .flatMap(({ sink }) => sink)
    .filter(isObject)
    .flatMap(Object.entries<unknown>)
  if (sinks.length === 0)
    refuse('a sink is missing, such as sink "main" { path = "/var/log/proconsul/audit.json" }')
  return sinks.flatMap(([name, sink]) => {
    const fields = [sink].flat().find(isObject) ?? {}
    try {
      return [readSink(fields)]
    } catch (error) {
      refuse(`sink ${JSON.stringify(name)}: ${(error as Error).message}`)
      return []
    }
  })
}

/** Throws a descriptive error if the sink is invalid. */
function readSink(fields: Block): LogFileConfig {
  const unknown = Object.keys(fields).find((name) => !sinkFields.includes(name))
  if (unknown !== undefined)
    throw new Error(`unknown field ${unknown}; expected one of ${sinkFields.join(', ')}`)
  for (const [name, only] of Object.entries(fixed)) {
    const given = fields[name] ?? only
    if (given !== only) throw new Error(`${name} = ${JSON.stringify(given)}: only "${only}" is supported`)
  }
  const { path, rotate_duration: duration = '24h' } = fields
  if (typeof path !== 'string' || path === '') throw new Error('path is missing')
  const rotateMs = typeof duration === 'string' ? parseDurationMs(duration) : undefined
  if (!rotateMs || rotateMs < 0) throw new Error('rotate_duration: expected a duration such as "24h"')
  const bytesMax = countOf(fields, 'rotate_bytes') || Infinity
  const keep = countOf(fields, 'rotate_max_files') || Infinity
  return { path, rotateMs, bytesMax, keep }
}

/** 0 if it is not given. */
function countOf(fields: Block, name: string): number {
  const value = fields[name] ?? 0
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value
  throw new Error(`${name}: expected a non-negative number`)
}
