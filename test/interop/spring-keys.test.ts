/**
 * Real Spring gets the same properties from the keys of `kv sync -spring` as from the file. With
 * `SPRING_FILES=DIRECTORY`, every file below it is compared too, and the refused ones are printed.
 */
import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith } from '../cli/fake-environment.ts'
import { directoryOf } from '../cli/kv/world.ts'
import { dialectSamples, springSamples } from '../key-plan/spring-samples.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { exclusively } from '../support/port-lock.ts'
import { endOf } from './program.ts'
import { applications, profiles, repositoryOf, settingNames } from './spring-repository.ts'

const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev'])
const project = join(import.meta.dirname, 'spring')
const classPath = join(project, 'target/class-path.txt')

beforeAll(async () => {
  const goal = ['dependency:build-classpath', `-Dmdep.outputFile=${classPath}`]
  const built = await exclusively('the repository of Maven', () =>
    endOf('mvn', ['--quiet', '--batch-mode', `--file=${project}`, ...goal]),
  )
  if (built.code !== 0) throw new Error(`Maven cannot fetch Spring:\n${built.output}`)
  await agent.start()
})
afterAll(() => agent.kill())

/** The properties that Spring loads with each of these settings, or its error. */
async function loadedWith(settings: readonly object[]): Promise<(object | string)[]> {
  const folder = directoryOf({ in: JSON.stringify(settings) })
  const files = [join(project, 'ReadProperties.java'), join(folder, 'in'), join(folder, 'out')]
  const { code, output } = await endOf('java', [
    '-XX:TieredStopAtLevel=1',
    '-cp',
    readFileSync(classPath, 'utf8'),
    ...files,
  ])
  if (code !== 0) throw new Error(output)
  return JSON.parse(readFileSync(join(folder, 'out'), 'utf8')) as (object | string)[]
}

/** Syncs a file, and returns the settings that load it both ways, for each of its profiles. */
async function sync(path: string, content: string | Buffer, prefix: string) {
  const folder = directoryOf({ [basename(path)]: content, 'other.yml': 'a: 1' })
  const flags = [`-http-addr=${agent.host}:8500`, '-spring', '-split', '-profiles=dev,development,prod']
  const { code, stderr } = await runWith(['kv', 'sync', ...flags, folder, prefix])
  if (code !== 0) return `${path}: ${stderr.replace(folder, '')}`
  const folders = await agent.get<string[]>(`/v1/kv/${prefix}/?keys&separator=/`)
  const contexts = folders.map((each) => basename(each).split(',')).filter(([name]) => name !== 'other')
  const name = contexts[0]?.[0] ?? basename(path).split('.')[0]
  return [...new Set(['unrelated', ...contexts.flatMap(([, profile]) => profile ?? [])])].map((profile) => {
    const both = {
      'spring.profiles.active': profile === 'default' ? '' : profile,
      'spring.config.name': name,
    }
    const keys = {
      'spring.config.import': `consul:${agent.host}:8500`,
      'spring.cloud.consul.config.prefixes': prefix,
      'spring.cloud.consul.config.name': name,
    }
    return {
      title: `${path}, ${profile}`,
      ways: [
        { ...both, 'spring.config.location': `file:${folder}/` },
        { ...both, ...keys },
      ],
    }
  })
}

test('keys give the same properties as their file, with each profile', async () => {
  const root = process.env['SPRING_FILES']
  const others = root ? globSync(join(root, '**/*.{yml,yaml,properties}')) : []
  const files = [...springSamples, ...others.map((path) => [path, readFileSync(path)] as const)]
  const synced = []
  for (const [at, [path, content]] of files.entries()) synced.push(await sync(path, content, `config${at}`))
  const isRefused = (each: unknown) => typeof each === 'string'
  expect(synced.slice(0, springSamples.length).filter(isRefused)).toEqual([])
  const refused = synced.filter(isRefused)
  if (root) console.log(`${refused.join('')}${refused.length} of ${others.length} files were refused.`)
  const cases = synced.filter((each) => typeof each !== 'string').flat()
  const loaded = await loadedWith(cases.flatMap(({ ways }) => ways))
  expect(loaded.filter((each) => typeof each === 'string')).toEqual([])
  expect(loaded[0]).toHaveProperty(['e[1].f'], 'y')
  for (const [at, { title }] of cases.entries())
    expect.soft(loaded[2 * at + 1], title).toEqual(loaded[2 * at])
})

test('Spring rejects the YAML that gets a warning, and loads the rest', async () => {
  // Only Spring Boot 3 rejects a tab within brackets.
  const samples = dialectSamples.filter(([text]) => text !== 'a: [1,\t2]')
  const loaded = await loadedWith(
    samples.map(([text]) => ({
      'spring.config.location': `file:${directoryOf({ 'application.yml': text })}/`,
    })),
  )
  expect(loaded.map((each) => typeof each === 'string')).toEqual(samples.map(([, rejected]) => !!rejected))
})

const kvSync = (...args: string[]) => runWith(['kv', 'sync', `-http-addr=${agent.host}:8500`, ...args])

const fromFiles = (folder: string, name: string, profile: string) => ({
  bind: settingNames,
  'spring.profiles.active': profile,
  'spring.config.name': `application,${name}`,
  'spring.config.location': `file:${folder}/`,
})

/** As in the guide, a file has the import. Among the settings, it would rank the contexts differently. */
const fromKeys = (prefix: string, name: string, profile: string) => ({
  bind: settingNames,
  'spring.profiles.active': profile,
  'spring.config.location': `file:${join(project, 'importing')}/`,
  agent: `${agent.host}:8500`,
  'spring.cloud.consul.config.prefixes': prefix,
  'spring.cloud.consul.config.name': name,
})

test(
  'of 200 repositories, -strict refuses just those whose keys would give other properties',
  { tags: 'full' },
  async () => {
    // The last application has no files of its own.
    const readers = [...applications, 'other'].flatMap((name) =>
      ['', ...profiles].map((profile) => [name, profile] as const),
    )
    const synced = []
    for (let seed = 0; seed < 200; seed++) {
      const [folder, prefix] = [directoryOf(repositoryOf(seed)), `repository${seed}`]
      const { code, stderr } = await kvSync('-spring', '-strict', folder, prefix)
      // These are refused even without -strict, so there are no keys to compare.
      if (stderr.includes('overrides an earlier document')) continue
      if (code !== 0)
        expect(await kvSync('-spring', '-allow=other-rank', folder, prefix)).toMatchObject({ code: 0 })
      synced.push({ seed, folder, prefix, stderr, isAccepted: code === 0 })
    }
    const loaded = await loadedWith(
      synced.flatMap(({ folder, prefix }) => [
        ...readers.map((reader) => fromFiles(folder, ...reader)),
        ...readers.map((reader) => fromKeys(prefix, ...reader)),
      ]),
    )
    expect(loaded.filter((each) => typeof each === 'string' || Object.keys(each).length === 0)).toEqual([])
    for (const { seed, stderr, isAccepted } of synced) {
      const [ofFiles, ofKeys] = [loaded.splice(0, readers.length), loaded.splice(0, readers.length)]
      if (isAccepted) expect.soft(ofKeys, `seed ${seed}`).toEqual(ofFiles)
      else expect.soft(ofKeys, `seed ${seed}: ${stderr}`).not.toEqual(ofFiles)
    }
    const accepted = synced.filter(({ isAccepted }) => isAccepted).length
    expect(Math.min(accepted, synced.length - accepted)).toBeGreaterThan(50)
  },
)

test(
  "-strict accepts the guide's layouts, and Spring reads them with their profiles",
  { tags: 'full' },
  async () => {
    const contexts = {
      application: 'mode: shared\nhosts: [a, b]',
      shop: 'db.url: own',
      'shop,dev': 'mode: dev',
      'shop,prod': 'hosts: [c]',
    }
    const asData = (context: string) => `${context}/data.yaml`
    const asFile = (context: string) => `${context.replace(',', '-')}.yaml`
    const layouts = [
      [asData, [], 'yaml', 'data.yaml'],
      [asData, ['-strip-extension'], 'yaml', 'data'],
      [asFile, ['-spring'], 'key_value', 'data'],
      [(context: string) => `${context}.yaml`, [], 'files', 'data'],
    ] as const
    const settings = []
    for (const [at, [nameOf, flags, format, dataKey]] of layouts.entries()) {
      const files = Object.fromEntries(Object.entries(contexts).map(([name, text]) => [nameOf(name), text]))
      expect(await kvSync('-strict', ...flags, directoryOf(files), `layout${at}`)).toMatchObject({ code: 0 })
      settings.push({
        ...fromKeys(`layout${at}`, 'shop', 'prod'),
        'spring.cloud.consul.config.format': format,
        'spring.cloud.consul.config.data-key': dataKey,
      })
    }
    expect(await loadedWith(settings)).toEqual(
      layouts.map(() => ({ mode: 'shared', 'db.url': 'own', hosts: 'c' })),
    )
  },
)

test(
  'two profiles, and an import outside of a file, rank as the reference says',
  { tags: 'full' },
  async () => {
    const folder = directoryOf({
      'shop.yml': 'mode: own',
      'shop-eu.yml': 'mode: eu\nhosts: eu',
      'shop-prod.yml': 'hosts: prod',
      'application-prod.yml': 'mode: shared',
    })
    await kvSync('-spring', '-profiles=eu,prod', folder, 'two')
    const outside = {
      'spring.config.location': undefined,
      'spring.config.import': `consul:${agent.host}:8500`,
    }
    const cases = [
      [fromFiles(folder, 'shop', 'eu,prod'), 'shared'],
      [fromKeys('two', 'shop', 'eu,prod'), 'eu'],
      [fromKeys('two', 'shop', 'prod'), 'shared'],
      [{ ...fromKeys('two', 'shop', 'prod'), ...outside }, 'own'],
    ] as const
    expect(await loadedWith(cases.map(([settings]) => settings))).toEqual(
      cases.map(([, mode]) => ({ mode, hosts: 'prod' })),
    )
  },
)
