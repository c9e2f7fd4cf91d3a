/** What programs can import from the two packages. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SymbolFlags, type NodeHandle, type Project } from 'typescript/sync'
import { Client } from '../../sdk/src/index.ts'
import { withProject } from '../../test/support/compiler.ts'

const root = join(import.meta.dirname, '../..')

/** Types count too, so this asks the compiler. A class or record also has a name for each member, such as `Client.lock`. */
function exportsOf({ program, checker }: Project, file: string): string[] {
  const source = program.getSourceFile(file)
  const module = source && checker.getSymbolAtLocation(source)
  if (!module) throw new Error(`the compiler does not know ${file}`)
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
    const members = checker
      .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
      .filter(({ name, declarations }) => /^[a-z]/i.test(name) && !declarations.some(isForeign))
    return [exported.name, ...members.map(({ name }) => `${exported.name}.${name}`)]
  })
}

/** Such as the members of strings and errors. */
const isForeign = ({ path }: NodeHandle): boolean => /\/node_modules\/|\/lib\.[\w.]+\.d\.ts$/.test(path)

/** Such as `Client.kv.get`. The classes of these groups are not exported, and `http` is internal. */
function clientMethods(): string[] {
  const groups = Object.entries(new Client()).filter(([group]) => group !== 'http')
  return groups.flatMap(([group, endpoints]) =>
    Object.getOwnPropertyNames(Object.getPrototypeOf(endpoints))
      .filter((name) => name !== 'constructor')
      .map((name) => `Client.${group}.${name}`),
  )
}

export const packageExports = (): string[] => withProject('tsconfig.json', exportsIn)

function exportsIn(project: Project): string[] {
  const sdk = JSON.parse(readFileSync(join(root, 'sdk/package.json'), 'utf8')) as {
    name: string
    exports: Record<string, { import?: string }>
  }
  const ofSdk = Object.entries(sdk.exports).flatMap(([path, { import: built }]) => {
    const source = built?.replace(/^\.\/dist\/esm(.*)js$/, 'sdk/src$1ts')
    return source
      ? exportsOf(project, join(root, source)).map((name) => `${sdk.name}${path.slice(1)} ${name}`)
      : []
  })
  return [
    ...exportsOf(project, join(root, 'src/index.ts')).map((name) => `proconsul ${name}`),
    ...ofSdk,
    ...clientMethods().map((name) => `${sdk.name} ${name}`),
  ].map((name) => `export ${name}`)
}
