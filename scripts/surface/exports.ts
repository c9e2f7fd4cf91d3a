/** What programs can import from the two packages. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseAst } from 'rolldown/parseAst'
import type { ESTree } from 'rolldown/utils'
import { Client } from '../../sdk/src/index.ts'

const root = join(import.meta.dirname, '../..')
const nameOf = (node: ESTree.Node | null): string[] => (node?.type === 'Identifier' ? [node.name] : [])

/** A class or interface also has a name for each public member, such as `Client.lock`. */
function declaredBy(node: ESTree.Declaration): string[] {
  if (node.type === 'VariableDeclaration') return node.declarations.flatMap(({ id }) => nameOf(id))
  const members =
    node.type === 'ClassDeclaration' || node.type === 'TSInterfaceDeclaration' ? node.body.body : []
  const keys = members.flatMap((member) => ('key' in member ? nameOf(member.key) : []))
  return nameOf(node.id).flatMap((name) => [
    name,
    ...keys.filter((key) => key !== 'constructor').map((key) => `${name}.${key}`),
  ])
}

/** Types count too, so this reads the source instead of importing it. */
function exportsOf(file: string): string[] {
  const from = ({ value }: ESTree.StringLiteral): string[] => exportsOf(join(dirname(file), value))
  return parseAst(readFileSync(file, 'utf8'), { lang: 'ts' }).body.flatMap((node) => {
    if (node.type === 'ExportAllDeclaration') return from(node.source)
    if (node.type === 'ExportDefaultDeclaration') return 'default'
    if (node.type !== 'ExportNamedDeclaration') return []
    if (node.declaration) return declaredBy(node.declaration)
    const names = node.specifiers.flatMap(({ exported }) => nameOf(exported))
    const members = node.source
      ? from(node.source).filter((each) => names.some((name) => each.startsWith(`${name}.`)))
      : []
    return [...names, ...members]
  })
}

/** Such as `Client.kv.get`. The classes of these groups are not exported, and `http` is internal. */
function clientMethods(): string[] {
  const groups = Object.entries(new Client()).filter(([group]) => group !== 'http')
  return groups.flatMap(([group, endpoints]) =>
    Object.getOwnPropertyNames(Object.getPrototypeOf(endpoints))
      .filter((name) => name !== 'constructor')
      .map((name) => `Client.${group}.${name}`),
  )
}

export function packageExports(): string[] {
  const sdk = JSON.parse(readFileSync(join(root, 'sdk/package.json'), 'utf8')) as {
    name: string
    exports: Record<string, { import?: string }>
  }
  const ofSdk = Object.entries(sdk.exports).flatMap(([path, { import: built }]) => {
    const source = built?.replace(/^\.\/dist\/esm(.*)js$/, 'sdk/src$1ts')
    return source ? exportsOf(join(root, source)).map((name) => `${sdk.name}${path.slice(1)} ${name}`) : []
  })
  return [
    ...exportsOf(join(root, 'src/index.ts')).map((name) => `proconsul ${name}`),
    ...ofSdk,
    ...clientMethods().map((name) => `${sdk.name} ${name}`),
  ].map((name) => `export ${name}`)
}
