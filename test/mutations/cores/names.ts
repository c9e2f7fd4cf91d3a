/** Finds the names that a programmer could confuse unnoticed by the compiler: variables and properties of the same type. */
import { resolve } from 'node:path'
import { SyntaxKind, type Identifier, type Node, type PropertyAccessExpression } from 'typescript/ast'
import { isIdentifier, isPropertyAccessExpression } from 'typescript/ast/is'
import { SymbolFlags, type Checker, type Project, type Symbol as Declared } from 'typescript/sync'

/** The other names for each name in a file, by the position of its end. */
export type OtherNames = Readonly<Record<number, readonly string[]>>

function nodesIn(node: Node, found: Node[] = []): readonly Node[] {
  found.push(node)
  node.forEachChild((child) => void nodesIn(child, found))
  return found
}

/** Constants such as `5` and `7` are both numbers. */
function typeAt(checker: Checker, symbol: Declared, node: Node): number | undefined {
  return checker.getBaseTypeOfLiteralType(checker.getTypeOfSymbolAtLocation(symbol, node))?.id
}

function otherProperties(checker: Checker, node: PropertyAccessExpression): readonly Declared[] {
  const owner = checker.getTypeAtLocation(node.expression)
  const all = owner ? checker.getPropertiesOfType(checker.getNonNullableType(owner) ?? owner) : []
  return all.filter(({ flags }) => flags & (SymbolFlags.Property | SymbolFlags.GetAccessor))
}

/** A variable that is declared later would throw, which any test notices. */
function otherVariables(
  checker: Checker,
  node: Identifier,
  declarations: readonly Identifier[],
): readonly Declared[] {
  const endOf = (each: Node): number =>
    each.kind === SyntaxKind.VariableDeclaration || each.kind === SyntaxKind.Parameter
      ? each.end
      : endOf(each.parent)
  const names = new Set(declarations.map(({ text }) => text))
  return [...names]
    .flatMap((name) => checker.resolveName(name, SymbolFlags.Variable, node, true) ?? [])
    .filter(({ valueDeclaration }) => {
      const declaration = valueDeclaration?.resolve()
      return declaration !== undefined && endOf(declaration) <= node.pos
    })
}

const declaring = [SyntaxKind.VariableDeclaration, SyntaxKind.Parameter, SyntaxKind.BindingElement]
const isNameOfParent = (node: Node): boolean =>
  ['name', 'propertyName'].some((key) => Reflect.get(node.parent, key) === node)

export function otherNames({ program, checker }: Project, file: string): OtherNames {
  const source = program.getSourceFile(resolve(file))
  if (!source) throw new Error(`${file} is not part of tsconfig.json`)
  const nodes = nodesIn(source)
  const declarations = nodes
    .filter(isIdentifier)
    .filter((node) => declaring.includes(node.parent.kind) && isNameOfParent(node))
  const found: Record<number, readonly string[]> = {}
  const note = (node: Node, name: string, symbols: readonly Declared[]): void => {
    // The compiler puts the class before a private name.
    const nameOf = (symbol: Declared): string => symbol.name.replace(/^.*@#/, '#')
    const own = symbols.find((symbol) => nameOf(symbol) === name)
    if (!own) return
    const type = typeAt(checker, own, node)
    const spelling = name.startsWith('#') ? /^#?\w+$/ : /^[a-z]\w*$/i
    found[node.end] = symbols
      .filter((each) => each !== own && typeAt(checker, each, node) === type)
      .map(nameOf)
      .filter((other) => spelling.test(other))
  }
  for (const node of nodes) {
    if (isPropertyAccessExpression(node)) note(node, node.name.text, otherProperties(checker, node))
    else if (isIdentifier(node) && !isNameOfParent(node))
      note(node, node.text, otherVariables(checker, node, declarations))
  }
  return found
}
