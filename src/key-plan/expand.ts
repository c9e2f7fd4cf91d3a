/** Turns the maps of a JSON or YAML file into one key for each property. */
import { bytesOf } from './content.ts'
import { isGoodName } from './plan.ts'
import { faultAt, locator, type Fault, type ProblemCode } from './problem.ts'
import { numberText } from './spring/scalars.ts'
import { asTooDeep, checkSyntax, decode } from './syntax.ts'
import type { Tree } from './tree.ts'

export interface Property {
  /** The names that lead to it, each after a slash. */
  readonly path: string
  readonly value: Uint8Array
  /** How Spring would read the key differently from the YAML. */
  readonly mistake?: Fault
}

export async function expand(
  value: Uint8Array,
  format: 'json' | 'jsonc' | 'yaml',
): Promise<Property[] | Fault> {
  return (
    (await checkSyntax(value, format)) ??
    expandText(decode(value) as string, format === 'yaml').catch(asTooDeep)
  )
}

async function expandText(text: string, isYaml: boolean): Promise<Property[] | Fault> {
  const root = isYaml
    ? (await import('./yaml.ts')).yamlTree(text)
    : (await import('./json.ts')).jsonTree(text)
  if ('text' in root) return faultAt('not-a-map', text, 0)
  const properties: Property[] = []
  const locate = locator(text)
  const collect = (tree: Tree, path: string, mistake?: Fault): Fault | undefined => {
    if ('refused' in tree) return faultAt(tree.refused, text, tree.offset)
    if ('text' in tree)
      return void properties.push({ path, value: bytesOf(tree.text), ...(mistake && { mistake }) })
    const names = new Set<string>()
    for (const { name, offset, value } of tree.members) {
      if (!isGoodName(`${name}/`)) return faultAt('bad-name', text, offset)
      const code = isYaml ? differenceForSpring(name, value) : undefined
      const fault = names.has(name)
        ? faultAt('duplicate-name', text, offset)
        : collect(value, `${path}/${name}`, code ? { code, ...locate(offset) } : mistake)
      if (fault) return fault
      names.add(name)
    }
    return undefined
  }
  return collect(root, '') ?? properties
}

function differenceForSpring(name: string, value: Tree): ProblemCode | undefined {
  if (name.includes('/')) return 'slash-in-name'
  if (!('text' in value)) return undefined
  if (value.text === '') return 'empty-property'
  const number = value.isUnquoted ? numberText(value.text) : undefined
  return number === undefined || number === value.text ? undefined : 'other-number'
}
