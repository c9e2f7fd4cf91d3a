/** The command line and the SDK in the namespaces of one real server. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { runWith } from '../cli/fake-environment.ts'
import { directoryOf, saying, undoIn } from '../cli/kv/world.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev'])
const address = `${agent.host}:8500`
const client = new Client({ address })
const [beta, prod] = [{ namespace: 'beta' }, { namespace: 'prod' }]

const attempt = (line: string, cli: Partial<CliEnvironment> = {}) =>
  runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: address }, ...cli })

async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

beforeAll(async () => {
  await agent.start()
  await eventually('the format level has risen', () => output('namespace create -name=beta'))
  await client.namespace.create({ Name: 'prod' })
})
afterAll(async () => {
  client.close()
  await agent.kill()
})

test('a namespace is written, updated and read, and only -force removes its data', async () => {
  const folder = directoryOf({
    'qa.hcl': 'name = "qa"\ndescription = "Tests"\nmax_bytes = "2MiB"\nmeta { a = "1" }',
  })
  await output(`snapshot save -namespace=stray ${join(folder, 'without')}`)
  await output(`namespace write ${join(folder, 'qa.hcl')}`)
  await output('namespace update -name=qa -merge-meta -meta=b=2')
  await output('kv put -namespace=qa k v')
  const text = await output('namespace read qa')
  expect(text).toMatch(/Tests\nMeta:\n +a=1\n +b=2\n.*of 2 MiB.*Keys: 1,/s)
  expect(await output('namespace list')).toContain(text)
  expect(await attempt(`snapshot restore ${join(folder, 'without')}`)).toMatchObject(saying(1, '-force'))
  expect(await attempt('namespace delete qa')).toMatchObject(saying(1, '-force'))
  expect(await output('namespace delete -force qa')).toBe('Deleted namespace: qa\n')
  expect(await output('namespace delete qa')).toBe('There was no namespace qa\n')
  expect(await attempt('kv get -namespace=qa k')).toMatchObject(saying(1, 'does not exist'))
  expect(await attempt('namespace create -name=qa -max-bytes=900GiB')).toMatchObject(saying(0, 'Warning: '))
  await output(`snapshot restore -force ${join(folder, 'without')}`)
  expect(await client.namespace.get('qa')).toBeUndefined()
})

test('files and flags set the mark of production, which -force does not override', async () => {
  await output(
    `namespace write ${join(directoryOf({ 'live.hcl': 'name = "live"\nproduction = true' }), 'live.hcl')}`,
  )
  expect(await output('namespace update -name=live -description=d')).toContain('Production: true')
  expect(await attempt('namespace delete -force live')).toMatchObject(saying(1, '-production=false'))
  expect(await client.namespace.update({ Name: 'live', Production: false })).not.toHaveProperty('Production')
  expect(await output('namespace update -name=live -production')).toContain('Production: true')
  await output('namespace update -name=live -production=false')
  await output('namespace delete live')
})

test('a promotion fits only the reviewed target, and is undone there', async () => {
  await client.kv.set('shop/colour', 'blue', beta)
  const to = (target: string): string => `-source-namespace=beta -namespace=${target} kv:shop shop`
  const plan = /Plan (\w+) in namespace prod/.exec((await attempt(`kv diff ${to('prod')}`)).stdout)?.[1]
  expect(await attempt(`kv sync -expect=${plan} ${to('default')}`)).toMatchObject({ code: 3 })
  const undo = undoIn(await output(`kv sync -expect=${plan} ${to('prod')}`))
  expect(await client.kv.get('shop/colour', prod)).toMatchObject({ text: 'blue', Namespace: 'prod' })
  expect(await output('kv export -namespace=prod shop')).not.toContain('prod')
  await output(`kv ${undo}`)
  for (const options of [prod, {}]) expect(await client.kv.get('shop/colour', options)).toBeUndefined()
})

test("-verify rolls back when the target's service fails, although the source's is healthy", async () => {
  const report = (ns: string, Status: string): Promise<string> =>
    agent.put(`/v1/catalog/register?ns=${ns}`, {
      Node: 'n',
      Address: '127.0.0.1',
      Service: { Service: 'cart' },
      Check: { Name: 'up', ServiceID: 'cart', Status },
    })
  for (const name of ['default', 'beta', 'prod']) await report(name, 'passing')
  await client.kv.set('cart/limit', 'bad', beta)
  const outcome = attempt(
    'kv sync -source-namespace=beta -namespace=prod -verify=1m -grace=40ms -service=cart kv:cart cart',
  )
  for await (const { changes } of client.watchKeys('cart/', prod)) if (changes.length > 0) break
  await report('prod', 'critical')
  expect(await outcome).toMatchObject({ code: 4 })
  expect(await client.kv.get('cart/limit', prod)).toBeUndefined()
  expect(await client.findService('cart', prod)).toHaveLength(0)
  expect(await client.findService('cart', beta)).toHaveLength(1)
})

test('each namespace has its own lock holder, whose program learns the name', async () => {
  await using held = await client.lock('job/.lock', beta)
  expect(await client.tryLock(held.key, beta)).toBeUndefined()
  const outcome = await run(['lock', `-http-addr=${address}/ns/prod`, 'job', 'echo $CONSUL_NAMESPACE'])
  expect(outcome).toMatchObject({ code: 0, stdout: 'prod\n' })
})
