/**
 * `npm run surface`: replaces the list in `test/surface/` with the public names of this version, one per line.
 * With `--check`, it only fails if that would change the list.
 */
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { version } from '../../src/base/version.ts'
import { endpoints, type Endpoint } from '../api/endpoints.ts'
import { components, fieldsOf, nameOf, partsOf, type Schema } from '../api/schema.ts'
import { packageExports } from './exports.ts'
import { programNames } from './program.ts'
import { spellingOf, withoutUpgradeStep } from './upgrade-steps.ts'

const root = join(import.meta.dirname, '../..')
const folder = join(root, 'test/surface')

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

const surface: ReadonlySet<string> = new Set([
  ...(await programNames()),
  ...packageExports(),
  ...endpoints.flatMap(endpointNames),
  ...[...components].flatMap(([name, schema]) => fieldNames(name, schema)),
])

const [file, ...others] = globSync(join(folder, '*.txt'))
if (!file || others.length > 0) throw new Error('test/surface/ must have one list, that of the last release')
const release = basename(file, '.txt')
export const listed: readonly string[] = readFileSync(file, 'utf8').split('\n').filter(Boolean)

/** A message for each name that has disappeared without an upgrade step. */
export const unannouncedRemovals: readonly string[] = withoutUpgradeStep(
  listed.filter((name) => !surface.has(name)),
  release,
  readFileSync(join(root, 'CHANGELOG.md'), 'utf8'),
).map(
  (name) =>
    `${name} is gone; bring it back, or name \`${spellingOf(name)}\` under "Before you upgrade" in CHANGELOG.md`,
)

function fail(message: string): void {
  console.error(message)
  process.exitCode = 1
}

if (import.meta.main) {
  const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values
  const isUpToDate = release === version && surface.symmetricDifference(new Set(listed)).size === 0
  // A new list would hide these.
  if (unannouncedRemovals.length > 0) fail(unannouncedRemovals.join('\n'))
  else if (!check) {
    rmSync(file)
    writeFileSync(join(folder, `${version}.txt`), `${[...surface].toSorted().join('\n')}\n`)
  } else if (!isUpToDate)
    fail(`test/surface/ lacks the list of ${version}; run npm run surface, and commit it`)
}
