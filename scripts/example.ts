/**
 * `npm run example LANGUAGE`: starts three instances of a service and a program that calls them, kills one instance, and
 * shows that the calls go on. Exits with code 2 if a tool of the language is missing. `npm run example mesh` shows the
 * service mesh instead, `npm run example failover` the loss of a leader, `npm run example config` a rollback of keys,
 * `npm run example environments` their promotion from one namespace to another, `npm run example peering` two
 * clusters that share a service, and `npm run example secure` a cluster with a key and an invitation.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { Client } from '../sdk/src/index.ts'
import { tellConfigStory } from './example-config.ts'
import { tellEnvironmentsStory } from './example-environments.ts'
import { endFailoverStory, tellFailoverStory } from './example-failover.ts'
import { type Command, languages, type Tool } from './example-languages.ts'
import { endMeshStory, tellMeshStory } from './example-mesh.ts'
import { endPeeringStory, tellPeeringStory } from './example-peering.ts'
import { endPrograms, startProgram, until, type Program } from './example-programs.ts'
import { endSecureStory, tellSecureStory } from './example-secure.ts'
import { endShopStory } from './example-shop.ts'

const answersAfterwards = 10
const name = process.argv[2] ?? ''
const folder = join(import.meta.dirname, '../examples/services', name)
const client = new Client({ retryMs: 0 })
const address = process.env['CONSUL_HTTP_ADDR'] ?? '127.0.0.1:8500'
const programs: Program[] = []
const ports: number[] = []

function isPresent({ command: [program, ...args], version, atLeast }: Tool): boolean {
  const { stdout } = spawnSync(program, args, { encoding: 'utf8' })
  return Number(version.exec(stdout ?? '')?.[1] ?? -1) >= atLeast
}

function build([program, ...args]: Command): void {
  const { status, error } = spawnSync(program, args, { cwd: folder, stdio: 'inherit' })
  if (status !== 0)
    throw new Error(`${[program, ...args].join(' ')} failed${error ? `: ${error.message}` : ''}`)
}

function start(command: Command, onLine?: (line: string) => void): Program {
  // Spring has a variable of its own.
  const { hostname, port } = new URL(`http://${address.replace(/^.*:\/\//, '')}`)
  const env = { ...process.env, SPRING_CLOUD_CONSUL_HOST: hostname, SPRING_CLOUD_CONSUL_PORT: port || '80' }
  const started = startProgram(command, { cwd: folder, env }, onLine)
  programs.push(started)
  return started
}

async function tellStory(prices: Command, shop: Command): Promise<void> {
  const instances = [1, 2, 3].map(() => start(prices))
  for (const instance of instances)
    ports.push(await until(instance, () => portIn(/^listening on port (\d+)/, instance.lines.join('\n'))))
  console.log(`Three instances of "prices" listen on the ports ${ports.join(', ')}.`)
  for (const [at, instance] of instances.entries())
    await until(instance, async () => {
      const healthy = await client.findService('prices')
      return healthy.some(({ port }) => port === ports[at]) || undefined
    })

  const answers: number[] = []
  let failures = 0
  const caller = start(shop, (line) => {
    const port = portIn(/ says port (\d+)$/, line)
    if (port !== undefined) answers.push(port)
    else if (line.startsWith('failed: ')) failures++
    else return
    console.log(line)
  })
  await until(caller, () => ports.every((port) => answers.includes(port)) || undefined)
  instances[0]?.process.kill('SIGKILL')
  console.log(`Killed the instance on port ${ports[0]}.`)
  const before = answers.length
  await until(caller, () => answers.length >= before + answersAfterwards || undefined)
  // Before the others end, or its calls would fail.
  caller.process.kill('SIGKILL')
  console.log(`The calls went on: ${answers.length} succeeded, ${failures} failed.`)
  if (failures > 0) process.exitCode = 1
}

function portIn(pattern: RegExp, text: string): number | undefined {
  const [, port] = new RegExp(pattern, 'm').exec(text) ?? []
  return port === undefined ? undefined : Number(port)
}

/** The instances deregister themselves, except the one that was killed. */
async function end(): Promise<void> {
  await endPrograms(programs, 'SIGTERM')
  for (const { ID, Port } of Object.values(await client.agent.services()))
    if (ports.includes(Port)) await client.agent.deregisterService(ID)
}

async function tell(story: () => Promise<void>, cleanUp: () => Promise<void>): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => void cleanUp().finally(() => process.exit(130)))
  try {
    await story()
  } finally {
    await cleanUp()
  }
}

async function main(): Promise<void> {
  if (name === 'mesh') return tell(tellMeshStory, endMeshStory)
  if (name === 'failover') return tell(tellFailoverStory, endFailoverStory)
  if (name === 'config') return tell(tellConfigStory, endShopStory)
  if (name === 'environments') return tell(tellEnvironmentsStory, endShopStory)
  if (name === 'peering') return tell(tellPeeringStory, endPeeringStory)
  if (name === 'secure') return tell(tellSecureStory, endSecureStory)
  const language = languages[name]
  if (!language)
    throw new Error(
      `name a language: npm run example ${Object.keys(languages).join('|')}, or mesh, or failover, or config, or environments, or peering, or secure`,
    )
  const missing = language.tools.find((tool) => !isPresent(tool))
  if (missing) {
    console.error(`This example needs ${missing.install}.`)
    process.exitCode = 2
    return
  }
  await client.agent.self().catch(() => {
    throw new Error(`no agent answers at ${address}: run npm start in another terminal`)
  })
  console.log('Building …')
  for (const command of language.build) build(command)
  await tell(() => tellStory(language.prices, language.shop), end)
}

try {
  await main()
} catch (error) {
  console.error(`Error: ${(error as Error).message}`)
  process.exitCode = 1
}
