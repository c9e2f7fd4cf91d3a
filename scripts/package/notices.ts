/** Collects the licences of the bundled libraries, as they require. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

interface Manifest {
  readonly name: string
  readonly version: string
  readonly license: string
}

const isLicence = '{licen[cs]e,LICEN[CS]E,Licen[cs]e,COPYING,NOTICE}*'

/** For `src/gen/envoy-api.ts`. The package that it is generated from contains no licence file. */
const envoyApi = `Definitions from the API of Envoy, the xDS API and Google's APIs: Apache-2.0

Copyright Envoy Project Authors, the xDS Authors and Google LLC. Licensed under the Apache License, Version 2.0, whose
text is in the file LICENSE.`

/** `folders` contain npm packages, possibly with libraries in C. */
export function notices(folders: readonly string[]): string {
  const texts = folders.map((folder) => {
    const { name, version, license } = JSON.parse(
      readFileSync(join(folder, 'package.json'), 'utf8'),
    ) as Manifest
    const files = globSync([isLicence, `deps/**/${isLicence}`], { cwd: folder }).toSorted()
    const full = files.map((file) => readFileSync(join(folder, file), 'utf8').trim())
    return [`${name} ${version}: ${license}`, ...full].join('\n\n')
  })
  const rule = `\n\n${'='.repeat(80)}\n\n`
  return `Proconsul contains these libraries, each under its own licence.${rule}${[...texts, envoyApi].join(rule)}\n`
}
