/** Location of the web UI. Builds replace this module with one that contains its files. */
import { globSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, sep } from 'node:path'

const folder = join(import.meta.dirname, '../../../ui')
const placeOf = (name: string): string =>
  dirname(createRequire(import.meta.url).resolve(`${name}/package.json`))
/** Libraries that the page loads when it needs them. */
export const pageLibraries = {
  yaml: placeOf('yaml'),
  dagre: placeOf('@dagrejs/dagre'),
  /** The dagre bundle includes this library, so releases need its licence. */
  graphlib: placeOf('@dagrejs/graphlib'),
}

/** Returns the files by path, excluding developer files in the same directory. */
export function readOwnPage(): ReadonlyMap<string, Buffer> {
  return new Map([
    ...filesIn(folder, '**/*.{html,css,js,svg,txt}'),
    ...filesIn(join(pageLibraries.yaml, 'browser'), '**/*.js', 'yaml/'),
    ...filesIn(join(pageLibraries.dagre, 'dist'), 'dagre.esm.js', 'dagre/'),
  ])
}

function filesIn(place: string, pattern: string, prefix = ''): (readonly [string, Buffer])[] {
  const names = globSync(pattern, { cwd: place }).toSorted()
  return names.map((name) => [prefix + name.replaceAll(sep, '/'), readFileSync(join(place, name))] as const)
}
