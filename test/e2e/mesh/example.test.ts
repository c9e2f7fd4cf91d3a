/** `npm run example mesh`, with which the manual's page begins. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../support/agent-process.ts'

const root = join(import.meta.dirname, '../../..')
const withoutPorts = (text: string): string => text.replaceAll(/:\d{4,5}\b/g, ':PORT')

test('it prints what docs/mesh.md shows, needs no agent, and leaves none', async () => {
  const args = [join(root, 'scripts/run.mjs'), 'scripts/example.ts', 'mesh']
  const { code, stdout, stderr } = await run(args, { CONSUL_HTTP_SSL: 'true' }, process.execPath)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(withoutPorts(readFileSync(join(root, 'docs/mesh.md'), 'utf8'))).toContain(withoutPorts(stdout))
  const [agent] = /127\.0\.0\.1:\d+/.exec(stdout) ?? []
  await expect(fetch(`http://${agent}/v1/agent/self`)).rejects.toMatchObject({
    cause: { code: 'ECONNREFUSED' },
  })
})
