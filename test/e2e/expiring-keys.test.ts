/** Keys that expire, with the SDK and the commands. */
import { expect, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { startAgent } from '../../src/index.ts'
import { runWith } from '../cli/fake-environment.ts'

async function start() {
  const agent = await startAgent({}, { log: () => {} })
  onTestFinished(() => agent.stop())
  const kv = (...argv: string[]) =>
    runWith(['kv', ...argv], { environment: { CONSUL_HTTP_ADDR: agent.address } })
  return { client: new Client({ address: agent.address }), kv }
}

test('commands keep the expiry, and a watcher sees the key go', async () => {
  const { client, kv } = await start()
  await kv('put', '-expire=1h', '-flags=7', 'a', 'x')
  expect((await kv('get', '-detailed', 'a')).stdout).toMatch(/^Expire +1h0m0s\nFlags +7$/m)
  await kv('import', '-prefix=copy', (await kv('export')).stdout)
  expect(await client.kv.get('copy/a')).toMatchObject({ Expire: '1h0m0s', Flags: 7 })
  await client.kv.set('a', 'y', { expire: '1s' })
  for await (const { data } of client.kv.get('a').replies()) if (!data) break
  expect(await client.kv.history('a')).toMatchObject([{ Deleted: true }, { text: 'y' }, { text: 'x' }])
})
