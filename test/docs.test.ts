import { execFileSync } from 'node:child_process'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { generatedFiles, pages, refreshed } from '../scripts/docs.ts'
import { asHcl, settingSections } from '../scripts/settings-table.ts'
import { hasTarget } from '../scripts/site/pages.ts'
import { loadConfig } from '../src/config/load.ts'
import { schema } from '../src/features/features.ts'

test.each(pages.map((page) => [basename(page), page]))('docs/%s says what the code says', (_, page) => {
  const text = readFileSync(page, 'utf8')
  expect(text).toContain('<!-- begin ')
  expect(text, 'to refresh it: npm run generate').toBe(refreshed(text))
})

const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

const examples = [...settingSections(schema).values()].flat()

/** Examples that name a certificate need its key, and those that verify need an authority. */
const certificates = 'tls { defaults { ca_file = "/ca.pem" cert_file = "/cert.pem" key_file = "/key.pem" } }'
/** Either direction of the sync needs it. */
const cluster = 'kubernetes { node = "k8s" }'

/** These files are read at once, so their examples are tested with the feature. */
const namesSecret = (text: string): boolean => /^(cluster_key|invite)_file/.test(text)
const exampleTexts = examples.map((row) => asHcl(row)).filter((text) => !namesSecret(text))

test.each(exampleTexts)('the example %s is accepted', (text) => {
  const isForClients = text === 'auto_encrypt { tls = true }'
  const base = [`-server=${!isForClients}`, '-data-dir=/data', '-bind=10.0.0.4', '-client=127.0.0.1']
  const texts = [certificates, cluster, text].flatMap((hcl) => ['-hcl', hcl])
  expect(loadConfig([...base, ...texts], host, schema).problems).toEqual([])
})

const root = join(import.meta.dirname, '..')

test.each([...generatedFiles.keys()])('%s is up to date', (file) => {
  const isCurrent = readFileSync(join(root, file), 'utf8') === generatedFiles.get(file)
  expect(isCurrent, 'to refresh it: npm run generate').toBe(true)
})

test('no example of a command repeats its name', () => {
  const page = readFileSync(join(root, 'docs/cli.md'), 'utf8')
  expect(page.match(/^proconsul ((?:[a-z-]+ ){1,3})\1.*/gm)).toBeNull()
})

test('the index of the manual has every English page', () => {
  const folder = join(import.meta.dirname, '../docs')
  const index = readFileSync(join(folder, 'README.md'), 'utf8')
  const unlisted = globSync(['*.md', 'mesh/*.md', 'reference/*.md'], { cwd: folder }).filter(
    (page) => !index.includes(`](${page})`),
  )
  expect(unlisted).toEqual(['README.md'])
})

test('the pages that the sources name exist', () => {
  const search = ['grep', '-ohE', 'docs/[a-z/-]+[.]md', '--', 'src', 'ui', 'sdk', 'chart', 'examples']
  const named = execFileSync('git', search, { cwd: root, encoding: 'utf8' }).trim().split('\n')
  expect(named.filter((page) => !existsSync(join(root, page)))).toEqual([])
})

/** Agents of the last release run beside this one, and their messages and units send the reader here. */
const printedByLastRelease: Readonly<Record<string, readonly string[]>> = {
  'README.md': [],
  'conditions.md': [],
  'configuration.md': [],
  'containers.md': [],
  'datacenters.md': [],
  'draining.md': [],
  'errors.md': [],
  'mesh/transparent.md': [],
  'monitoring.md': [],
  'namespaces.md': [],
  'recovery.md': ['Two clusters', 'Damaged files', 'Diverged servers', 'Replace a whole cluster'],
  'reference/moving-from-consul.md': ['Move a federation'],
  'reference/recovery.md': ['Which cluster a client agent uses'],
  'secured-cluster.md': [],
}

test.each(Object.entries(printedByLastRelease))(
  'docs/%s has what the last release says that it has',
  (page, headings) => {
    const found = readFileSync(join(root, 'docs', page), 'utf8').match(/(?<=^#+ ).*/gm)
    expect(found).toEqual(expect.arrayContaining([...headings]))
  },
)

test('every link between the documents leads somewhere', () => {
  const documents = execFileSync('git', ['ls-files', '*.md'], { cwd: root, encoding: 'utf8' })
    .trim()
    .split('\n')
  const links = documents.flatMap((document) => {
    const found = readFileSync(join(root, document), 'utf8').matchAll(/\]\((?!\w+:)([^)#]*)#?([^)]*)\)/g)
    return [...found].map(([, path = '', anchor = '']) => ({ document, path, anchor }))
  })
  expect(links.length).toBeGreaterThan(20)
  const broken = links.filter(
    ({ document, path, anchor }) =>
      !hasTarget(path === '' ? document : join(dirname(document), path), anchor),
  )
  expect(broken).toEqual([])
})

/** Commands in the code blocks, without comments. */
function commandsOf(page: string): string[] {
  const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^ *```\w*\n([^]*?)^ *```$/gm)
  return [...blocks]
    .flatMap(([, text = '']) => text.split('\n'))
    .map((line) => line.replace(/ +# .*$/, '').trim())
    .filter(Boolean)
}

const translated = ['README.zh-CN.md', ...globSync('docs/zh-CN/*.md', { cwd: root })]

test.each(translated)('%s has the commands of the English page', (page) => {
  const english = page === 'README.zh-CN.md' ? 'README.md' : page.replace('zh-CN/', '')
  expect(commandsOf(english)).toEqual(expect.arrayContaining(commandsOf(page)))
})

const tracked = execFileSync('git', ['ls-files'], { cwd: root, encoding: 'utf8' }).trim().split('\n')

/** Every tracked file and folder, under each ending of its path: a document may write `raft/core/log.ts` or `log.ts`. */
const knownNames = new Set(
  tracked.flatMap((file) => {
    const parts = file.split('/')
    return parts.flatMap((_, from) =>
      parts.slice(from).map((_, more) => parts.slice(from, from + more + 1).join('/')),
    )
  }),
)

/** A name in the repository has the extension of a source file, or begins with one of its folders. */
const sourceName =
  /^(?:(?:src|test|bench|scripts|sdk|ui|proto|docs|examples)\/[\w./*-]*|\w[\w./*-]*\.(?:ts|mjs|proto|lua|md))$/
const areas = new Set(globSync('*', { cwd: join(root, 'src') }))

function namesIn(document: string): string[] {
  const text = readFileSync(join(root, document), 'utf8')
  const code = [...text.matchAll(/^ *```[^]*?^ *```|`[^`]+`/gm)].flatMap(([span]) =>
    span.split(/[\s`'"(),]+/),
  )
  // Documents for contributors also name folders relative to `src/`. In the manual, such names are keys.
  const isArea = (word: string): boolean =>
    /DESIGN|CONTRIBUTING|architecture/.test(document) &&
    /^[a-z-]+\/[a-z/-]+$/.test(word) &&
    areas.has(word.split('/')[0] ?? '')
  return code.filter((word) => sourceName.test(word) || isArea(word))
}

function exists(name: string): boolean {
  if (name.includes('*')) return globSync([name, `src/**/${name}`], { cwd: root }).length > 0
  return knownNames.has(name.replace(/\/$/, ''))
}

test('every source file and folder that a document names exists', () => {
  const documents = tracked.filter((file) => file.endsWith('.md') && file !== 'CHANGELOG.md')
  const named = documents.flatMap((document) => namesIn(document).map((name) => ({ document, name })))
  expect(named.length).toBeGreaterThan(300)
  const missing = named.filter(({ name }) => !exists(name))
  expect(missing.map(({ document, name }) => `${document}: ${name}`)).toEqual([])
})
