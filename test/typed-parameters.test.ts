/** The compiler rejects an unknown parameter only in an object literal. This also finds those in variables and spreads. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isCallExpression, isStringLiteral, type Node } from 'typescript/ast'
import type { Checker } from 'typescript/sync'
import { expect, test } from 'vitest'
import { endpoints } from '../scripts/api/endpoints.ts'
import { withProject } from './support/compiler.ts'

const root = join(import.meta.dirname, '..')

const described = new Map(
  endpoints.map(({ request, ownParameters, shared }) => [
    request,
    [...ownParameters.map(({ path }) => path), ...shared.parameters],
  ]),
)

/** Each as its route and its name. */
function parametersIn(checker: Checker, node: Node): (readonly [string, string])[] {
  const found: (readonly [string, string])[] = []
  node.forEachChild((child) => void found.push(...parametersIn(checker, child)))
  if (!isCallExpression(node)) return found
  const [route, parts] = [...node.arguments].slice(-2)
  const request = route && isStringLiteral(route) ? route.text.replace(/\?.*/, '') : ''
  if (!parts || !described.has(request)) return found
  const query = checker.getPropertyOfType(checker.getTypeAtLocation(parts), 'query')
  const names = query ? checker.getPropertiesOfType(checker.getTypeOfSymbol(query)) : []
  return [...found, ...names.map(({ name }) => [request, name] as const)]
}

test('every parameter of a typed request is described', () => {
  const files = globSync(['src/**/*.ts', 'sdk/src/api/*.ts'], { cwd: root })
    .map((file) => join(root, file))
    .filter((file) => / \/v1\/[^']*',[^]*\bquery\b/.test(readFileSync(file, 'utf8')))
  const used = withProject('tsconfig.json', ({ program, checker }) =>
    files.flatMap((file) => program.getSourceFile(file) ?? []).flatMap((file) => parametersIn(checker, file)),
  )
  expect(used).toContainEqual(['GET /v1/health/history', 'after-index'])
  expect(used.filter(([request, name]) => !described.get(request)?.includes(name))).toEqual([])
})
