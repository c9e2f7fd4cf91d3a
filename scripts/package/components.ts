/** The list of components of a package, in the format CycloneDX. It has no time and no random part. */
import { createHash } from 'node:crypto'
import { version } from '../../src/base/version.ts'

export interface Component {
  readonly type: 'application' | 'library' | 'platform'
  readonly name: string
  readonly version?: string
  readonly purl?: string
  readonly cpe?: string
  readonly licenses?: readonly [{ readonly expression: string }]
  readonly hashes?: readonly [{ readonly alg: string; readonly content: string }]
  /** What it contains. */
  readonly components?: readonly Component[]
}

export const componentsFile = 'proconsul.cdx.json'

export const npmUrl = (name: string, release: string): string =>
  `pkg:npm/${name.replace('@', '%40')}@${release}`

/** The entries of `process.versions` that are not libraries. */
const noLibraries = new Set(['node', 'modules', 'napi', 'cldr', 'tz', 'unicode'])
const fullNames: Readonly<Record<string, string>> = { ares: 'c-ares', uv: 'libuv' }

/** `versions` is its `process.versions`, and `program` its file before the build changes it. */
export function runtimeComponent(versions: NodeJS.ProcessVersions, program: Buffer): Component {
  const libraries = Object.entries(versions).filter(([name, release]) => release && !noLibraries.has(name))
  return {
    type: 'platform',
    name: 'node',
    version: versions.node,
    purl: `pkg:generic/node@${versions.node}`,
    cpe: `cpe:2.3:a:nodejs:node.js:${versions.node}:*:*:*:*:*:*:*`,
    licenses: [{ expression: 'MIT' }],
    hashes: [{ alg: 'SHA-256', content: createHash('sha256').update(program).digest('hex') }],
    components: libraries.map(([name, release = '']) => ({
      type: 'library',
      name: fullNames[name] ?? name,
      version: release,
    })),
  }
}

export function componentList(components: readonly Component[]): string {
  const own: Component = {
    type: 'application',
    name: 'proconsul',
    version,
    licenses: [{ expression: 'Apache-2.0' }],
  }
  const content = { metadata: { component: own }, components }
  const hash = createHash('sha256').update(JSON.stringify(content)).digest('hex')
  const uuid = hash.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-5$3-8$4-$5')
  const head = { bomFormat: 'CycloneDX', specVersion: '1.6', serialNumber: `urn:uuid:${uuid}`, version: 1 }
  return `${JSON.stringify({ ...head, ...content }, undefined, 2)}\n`
}
