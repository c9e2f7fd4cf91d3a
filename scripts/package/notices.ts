/** What a package says about its contents: the texts of all licences, and the list of components. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { componentList, componentsFile, npmUrl, type Component } from './components.ts'

const root = join(import.meta.dirname, '../..')

export interface Part {
  readonly component: Component
  readonly licence: string
}

interface Manifest {
  readonly name: string
  readonly version: string
  readonly license: string
  readonly author?: string | { readonly name: string }
}

const isLicence = '{licen[cs]e,LICEN[CS]E,Licen[cs]e,COPYING,NOTICE}*'
const rule = `\n\n${'='.repeat(80)}\n\n`
const librariesFile = 'third-party-licences.txt'

/** For `src/gen/envoy-api.ts`. The package that it is generated from contains no licence file. */
const envoyApi: Part = {
  component: { type: 'library', name: 'envoy-api', licenses: [{ expression: 'Apache-2.0' }] },
  licence: `Definitions from the API of Envoy, the xDS API and Google's APIs: Apache-2.0

Copyright Envoy Project Authors, the xDS Authors and Google LLC. Licensed under the Apache License, Version 2.0, whose
text is in the file LICENSE.`,
}

/** For packages that only name their licence. */
const mitLicence = (holder = 'its authors'): string => `Copyright (c) ${holder}

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated documentation
files (the "Software"), to deal in the Software without restriction, including without limitation the rights to use, copy,
modify, merge, publish, distribute, sublicense, and/or sell copies of the Software, and to permit persons to whom the
Software is furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE
WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR
COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE,
ARISING FROM, OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.`

/** The libraries in C++ that `classic-level` is compiled with. */
function insideStorage(folder: string): Component[] {
  const numbers = (pattern: string, constant: RegExp): string => {
    const [file = pattern] = globSync(pattern, { cwd: folder })
    return [...readFileSync(join(folder, file), 'utf8').matchAll(constant)]
      .map(([, number]) => number)
      .join('.')
  }
  const versions = {
    leveldb: numbers('deps/leveldb/*/include/leveldb/db.h', /k(?:Major|Minor)Version = (\d+)/g),
    snappy: numbers(
      'deps/snappy/linux/snappy-stubs-public.h',
      /#define SNAPPY_(?:MAJOR|MINOR|PATCHLEVEL) (\d+)/g,
    ),
  }
  return Object.entries(versions).map(([name, version]) => ({
    type: 'library',
    name,
    version,
    purl: `pkg:github/google/${name}@${version}`,
    licenses: [{ expression: 'BSD-3-Clause' }],
  }))
}

function library(folder: string): Part {
  const { name, version, license, author } = JSON.parse(
    readFileSync(join(folder, 'package.json'), 'utf8'),
  ) as Manifest
  const files = globSync([isLicence, `deps/**/${isLicence}`], { cwd: folder }).toSorted()
  const texts = files.map((file) => readFileSync(join(folder, file), 'utf8').trim())
  if (texts.length === 0 && license === 'MIT')
    texts.push(mitLicence(typeof author === 'object' ? author.name : author))
  // Ours is the unchanged text of that licence.
  if (texts.length === 0 && license === 'Apache-2.0')
    texts.push(readFileSync(join(root, 'LICENSE'), 'utf8').trim())
  const component: Component = {
    type: 'library',
    name,
    version,
    purl: npmUrl(name, version),
    licenses: [{ expression: license }],
    ...(name === 'classic-level' && { components: insideStorage(folder) }),
  }
  return { component, licence: [`${name} ${version}: ${license}`, ...texts].join('\n\n') }
}

/** Writes the notices for the bundled npm packages in `folders` to `built`, the folder `dist/`. */
export function writeLibraryNotices(built: string, folders: readonly string[]): void {
  // npm may install one release in several places.
  const parts = [
    ...new Map(folders.map(library).map((part) => [part.component.purl, part])).values(),
    envoyApi,
  ]
  const texts = [
    'Proconsul contains these libraries, each under its own licence.',
    ...parts.map(({ licence }) => licence),
  ]
  writeFileSync(join(built, librariesFile), `${texts.join(rule)}\n`)
  writeFileSync(join(built, componentsFile), componentList(parts.map(({ component }) => component)))
}

/** Writes the notices of a package that consists of `dist/` and these parts to `folder`, and returns the two files. */
export function writeNotices(
  folder: string,
  parts: readonly Part[],
): { licences: string; components: string } {
  const read = (file: string): string => readFileSync(join(root, file), 'utf8')
  const { components } = JSON.parse(read(`dist/${componentsFile}`)) as { components: readonly Component[] }
  const texts = [read('LICENSE'), read(`dist/${librariesFile}`), ...parts.map(({ licence }) => licence)]
  const files = { licences: join(folder, 'LICENSE.txt'), components: join(folder, componentsFile) }
  mkdirSync(folder, { recursive: true })
  writeFileSync(files.licences, `${texts.map((text) => text.trimEnd()).join(rule)}\n`)
  writeFileSync(files.components, componentList([...parts.map(({ component }) => component), ...components]))
  return files
}
