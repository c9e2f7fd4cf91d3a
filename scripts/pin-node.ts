/**
 * `npm run pin-node -- VERSION`: makes packages contain this release of Node.js, from its official archives.
 *
 *     npm run pin-node -- 26.15.1
 *     NODEJS_ORG_MIRROR=https://mirror.example.org/node npm run pin-node -- 26.15.1 --keyring=pubring.kbx
 */
import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { nodeMirror } from './package/download.ts'
import { compareVersions, pinsFile, publishedPins, releaseKeys } from './package/node-pins.ts'

const keyring = 'https://github.com/nodejs/release-keys/raw/refs/heads/main/gpg-only-active-keys/pubring.kbx'

try {
  const options = { keyring: { type: 'string', default: keyring } } as const
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  const version = /^v?(\d+\.\d+\.\d+)$/.exec(positionals.join(' '))?.[1]
  if (version === undefined) throw new Error('usage: npm run pin-node -- VERSION [--keyring=FILE]')
  const pins = await publishedPins(version, {
    mirror: nodeMirror(),
    keyring: values.keyring,
    keys: releaseKeys,
  })
  writeFileSync(pinsFile, `${JSON.stringify(pins, undefined, 2)}\n`)
  writeFileSync(new URL('../.node-version', import.meta.url), `${version}\n`)
  console.log(`Pinned Node.js ${version}, signed by ${pins.signedBy}. Commit ${pinsFile} and .node-version.`)
  const later = pins.securityReleases.filter((fix) => compareVersions(fix, version) > 0)
  if (later.length > 0) console.error(`Warning: it lacks the security releases ${later.join(', ')}.`)
} catch (error) {
  console.error((error as Error).message)
  process.exit(1)
}
