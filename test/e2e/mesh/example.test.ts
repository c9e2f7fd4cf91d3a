/** `npm run example mesh`, which takes the steps of the manual's first call. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../support/agent-process.ts'

const root = join(import.meta.dirname, '../../..')
const withoutPorts = (text: string): string => text.replaceAll(/:\d{4,5}\b/g, ':PORT')

test('it prints what docs/mesh.md shows, needs no agent, and leaves none', async () => {
  const args = [join(root, 'scripts/example.ts'), 'mesh']
  const { code, stdout, stderr } = await run(args, { CONSUL_HTTP_SSL: 'true' }, process.execPath)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  const page = readFileSync(join(root, 'docs/mesh.md'), 'utf8')
  const [shown = 'an explanation'] = /^No: web cannot reach db[^`]+/m.exec(page) ?? []
  expect(withoutPorts(stdout)).toContain(withoutPorts(shown))
  expect(stdout).toMatch(/web calls db: hello from db\n[^]*\(deny\)\n\nweb calls db: no answer\n/)
  expect(stdout.match(/(?<=^ {2}ok +)\w+/gm)?.join()).toBe('caller,route,instances,certificates,proxy,proxy')
  const [agent] = /127\.0\.0\.1:\d+/.exec(stdout) ?? []
  await expect(fetch(`http://${agent}/v1/agent/self`)).rejects.toMatchObject({
    cause: { code: 'ECONNREFUSED' },
  })
})
