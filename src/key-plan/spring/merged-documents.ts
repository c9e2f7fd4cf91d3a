/**
 * Finds documents for profiles in a file that stays whole. Spring Boot chooses among the documents of a file,
 * but Spring Cloud Consul merges those of a key, and keeps only the last condition. So production gets what a
 * document for dev sets, or loses the common settings.
 */
import { isMap, isScalar } from 'yaml'
import { faultAt, type Fault } from '../problem.ts'
import { withLf } from '../syntax.ts'
import { documentsOf, offsetOf } from '../yaml.ts'
import { isCondition, type SpringFile } from './expand.ts'

/** Points at the first condition, in a value that has passed the syntax check. */
export function mergedDocuments(value: Uint8Array, format: SpringFile['format']): Fault | undefined {
  const text = withLf(new TextDecoder().decode(value))
  const offset = format === 'yaml' ? conditionInYaml(text) : conditionInProperties(text)
  return offset === undefined ? undefined : faultAt('merged-documents', text, offset)
}

function conditionInProperties(text: string): number | undefined {
  if (!/\n[#!]---[ \t\f]*$/m.test(text)) return undefined
  return text.matchAll(/^[ \t\f]*([^\s=:]+)/gm).find(([, name = '']) => isCondition({ name }))?.index
}

/** `yamlDocuments` cannot help here, because it refuses much that a whole file may have. */
function conditionInYaml(text: string): number | undefined {
  if (!text.includes('\n---')) return undefined
  const maps = documentsOf(text)
    .map(({ contents }) => contents)
    .filter(isMap)
  return maps.length > 1 ? maps.flatMap((map) => conditionsBelow(map, ''))[0] : undefined
}

function conditionsBelow(node: unknown, path: string): number[] {
  if (!isMap(node)) return []
  return node.items.flatMap(({ key, value }) => {
    const name = path + (isScalar(key) ? key.source : '')
    if (!isMap(value)) return isCondition({ name }) ? [offsetOf(key)] : []
    return 'spring.config.activate.'.startsWith(`${name}.`) ? conditionsBelow(value, `${name}.`) : []
  })
}
