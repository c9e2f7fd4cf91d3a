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
  const loaded = await loadedWith(
    dialectSamples.map(([text]) => ({
      'spring.config.location': `file:${directoryOf({ 'application.yml': text })}/`,
    })),
  )
  expect(loaded.map((each) => typeof each === 'string')).toEqual(
    dialectSamples.map(([, rejected]) => !!rejected),
  )
})
