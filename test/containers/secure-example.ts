/** "Secure the cluster" of docs/containers.md, as it stands, on an engine that already runs. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { findCompose, output } from './engine.ts'

const root = join(import.meta.dirname, '../..')
const read = (name: string): string => readFileSync(join(root, name), 'utf8')

export function testSecureExample(image: () => string): void {
  test('the commands of the manual secure the cluster of the Compose file', { tags: 'full' }, async () => {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-secure-'))
    const file = read('docker-compose.yml').replace('build: .', `image: '${image()}'`)
    writeFileSync(join(folder, 'docker-compose.yml'), file)
    cpSync(join(root, 'examples/secure.yml'), join(folder, 'examples/secure.yml'))
    const compose = (await findCompose()).join(' ')
    const environment = { COMPOSE_PROJECT_NAME: `proconsul-test-${process.pid}-secure`, PROCONSUL_PORT: '0' }
    const type = (script: string): Promise<string> =>
      output(['sh', '-ec', `cd ${folder}\n${script.replaceAll('docker compose', compose)}`], environment)
    onTestFinished(async () => {
      await type('docker compose down --volumes --timeout 0')
      rmSync(folder, { recursive: true })
    })
    const section = /^## Secure the cluster$[^]*?^## /m.exec(read('docs/containers.md'))?.[0] ?? ''
    const [setUp = '', listHosts = ''] = [...section.matchAll(/^```sh\n([^]*?)^```$/gm)].map(
      ([, text]) => text,
    )

    await type(setUp)
    await eventually('the client is listed', async () => /^client +alive /m.test(await type(listHosts)))
    const write = type('docker compose exec -T client proconsul kv put colour green')
    await expect(write).rejects.toThrow('Permission denied')
    expect(await type('docker compose logs')).not.toMatch(/pc[ki]1_/)

    // New containers have other addresses, and the invitation is used up.
    await type('docker compose down && docker compose up -d --wait')
    await eventually('the client is back', async () => /^client +alive /m.test(await type(listHosts)))
  })
}
