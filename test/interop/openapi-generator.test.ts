/** The Java and Go clients that OpenAPI Generator makes with its default settings. */
import { once } from 'node:events'
import { cpSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { endOf, Folder } from './program.ts'

const generatorVersion = '7.27.0'
const description = join(import.meta.dirname, '../../docs/api/openapi.json')
const sources = join(import.meta.dirname, 'openapi-generator')
const folder = new Folder()
const agent = new AgentProcess(`${await claimNet()}.1`, 'generated', ['-dev'])
const tourArguments = [`http://${agent.host}:8080`, folder.write('value', 'mine')]

/** Stands for a later release: each record in a response has a field that the clients do not know. */
const laterAgent = createServer((request, response) => {
  void text(request).then(async (body) => {
    const { method = 'GET', url } = request
    const reply = await fetch(`http://${agent.host}:8500${url}`, { method, ...(body && { body }) })
    response.writeHead(reply.status, { 'Content-Type': 'application/json', Connection: 'close' })
    response.end((await reply.text()).replaceAll(/"(ID|CreateIndex)":/g, '"Later$1":[1],$&'))
  })
})

async function outputOf(program: string, ...args: string[]): Promise<string> {
  const { code, output } = await endOf(program, args)
  expect(code, output).toBe(0)
  return output
}

const tours = {
  async java(project: string): Promise<string> {
    const libraries = join(project, 'libraries')
    await outputOf(
      'mvn',
      '-q',
      '-B',
      `--file=${project}`,
      'compile',
      'dependency:build-classpath',
      `-Dmdep.outputFile=${libraries}`,
    )
    const classPath = `${project}/target/classes:${readFileSync(libraries, 'utf8')}`
    return outputOf('java', '-cp', classPath, join(sources, 'Tour.java'), ...tourArguments)
  },
  go(project: string): Promise<string> {
    cpSync(join(sources, 'tour.go'), join(project, 'tour/main.go'))
    return outputOf('go', '-C', project, 'run', './tour', ...tourArguments)
  },
}

beforeAll(async () => {
  const artifact = `org.openapitools:openapi-generator-cli:${generatorVersion}`
  await outputOf(
    'mvn',
    '-q',
    '-B',
    'dependency:copy',
    `-Dartifact=${artifact}`,
    `-DoutputDirectory=${folder.path}`,
  )
  await Promise.all([agent.start(), once(laterAgent.listen(8080, agent.host), 'listening')])
  await eventually(
    'its node is healthy',
    async () => (await agent.get<[]>('/v1/health/state/passing')).length > 0,
  )
})
afterAll(async () => {
  laterAgent.close()
  await agent.kill()
  folder.remove()
})

test.each(['go', 'java'] as const)(
  'the client for %s registers, locks, drains, and ignores unknown fields',
  async (language) => {
    const [generator, project] = [`openapi-generator-cli-${generatorVersion}.jar`, language].map((name) =>
      join(folder.path, name),
    ) as [string, string]
    await outputOf('java', '-jar', generator, 'generate', '-g', language, '-i', description, '-o', project)
    expect(await tours[language](project)).toBe(
      'healthy 1\nlocked true\nflags 3304740253564472344\nhealthy 0\n',
    )
    expect(await agent.get('/v1/session/list')).toContainEqual(
      expect.objectContaining({ Name: language, NodeChecks: ['serfHealth'] }),
    )
    await expect(agent.get(`/v1/kv/${language}/lock`)).rejects.toThrow('404')
  },
)
