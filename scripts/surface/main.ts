/**
 * `npm run surface`: writes what this version adds to the public surface to `test/surface/`, one name per line. A test fails if a name
 * from any of these lists disappears. With `--check`, it only fails if the list is incomplete.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { version } from '../../src/base/version.ts'
import { endpoints, type Endpoint } from '../api/endpoints.ts'
import { components, fieldsOf, nameOf, partsOf, type Schema } from '../api/schema.ts'
import { packageExports } from './exports.ts'
import { programNames } from './program.ts'

const folder = join(import.meta.dirname, '../../test/surface')

const referencesOf = (schema: Schema): string[] =>
  [nameOf(schema) ?? partsOf(schema).flatMap(referencesOf)].flat()

/** With the named schemas that each refers to, because another one could lack fields. */
function fieldNames(owner: string, whole: Schema): string[] {
  return [{ path: owner, schema: whole }, ...fieldsOf(whole, owner)].flatMap(({ path, schema }) => [
    ...(path === owner ? [] : [`field ${path}`]),
    ...referencesOf(schema).map((name) => `type ${path} ${name}`),
  ])
}

function endpointNames({ id, request, ownParameters, shared, body = {}, responses }: Endpoint): string[] {
  return [
    `operation ${id} ${request}`,
    ...[...ownParameters.map(({ path }) => path), ...shared.parameters].map(
      (name) => `parameter ${id} ${name}`,
    ),
    ...fieldNames(`${id}.body`, body),
    ...Object.entries(responses).flatMap(([status, { content }]) =>
      Object.values(content).flatMap((schema) => fieldNames(`${id}.${status}`, schema)),
    ),
  ]
}

export const surface: ReadonlySet<string> = new Set([
  ...(await programNames()),
  ...packageExports(),
  ...endpoints.flatMap(endpointNames),
  ...[...components].flatMap(([name, schema]) => fieldNames(name, schema)),
])

/** By release. */
export const lists: ReadonlyMap<string, readonly string[]> = new Map(
  globSync('*.txt', { cwd: folder }).map((file) => [
    basename(file, '.txt'),
    readFileSync(join(folder, file), 'utf8').split('\n').filter(Boolean),
  ]),
)

if (import.meta.main) {
  const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values
  const added = [...surface.difference(new Set([...lists.values()].flat()))]
  // It never removes a line, so that running it cannot hide a loss.
  const lines = [...(lists.get(version) ?? []), ...added].toSorted()
  if (!check) writeFileSync(join(folder, `${version}.txt`), `${lines.join('\n')}\n`)
  else if (added.length > 0) {
    console.error(
      `test/surface/${version}.txt lacks ${added.length} names, such as "${added[0]}"; run npm run surface, and commit it`,
    )
    process.exitCode = 1
  }
}
