import { expect, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { putCommandOf } from '../../src/namespaces/api/json.ts'
import { isProductionIn } from '../../src/state/namespaces/table.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { Log } from './log.ts'

const raise = { type: 'raise-format-level', level: floorLevel } as const

const marking = (Production: boolean | undefined) =>
  putCommandOf(Buffer.from(JSON.stringify({ Name: 'prod', Production })), '')

function markedLog(): Log {
  const log = new Log('dev', 'prod')
  log.write('default', raise)
  log.write('default', marking(true))
  return log
}

async function apiAtLevel9() {
  const { api, registry } = registryWorld()
  await registry.write(raise)
  return api
}

test.each(['prod', 'default'])('only an update that names the mark of %s changes it', async (Name) => {
  const api = await apiAtLevel9()
  const marks = []
  for (const Production of [undefined, true, undefined, null, false, undefined]) {
    await ask(api, 'PUT /v1/namespace', { body: { Name, Production } })
    marks.push(JSON.parse((await ask(api, `GET /v1/namespace/${Name}`)).text).Production)
  }
  expect(marks).toEqual([undefined, true, true, true, undefined, undefined])
})

test.each(['DELETE /v1/namespace/prod', 'DELETE /v1/namespace/prod?force'])(
  '%s waits for the removal of the mark',
  async (line) => {
    const api = await apiAtLevel9()
    await ask(api, 'PUT /v1/namespace', { body: { Name: 'prod', Production: true } })
    expect(await ask(api, line)).toMatchObject({
      status: 409,
      headers: { 'X-Proconsul-Error': 'namespace.production' },
      text: expect.stringContaining('-name=prod -production=false'),
    })
    expect((await ask(api, 'PUT /v1/namespace/prod', { body: { Production: false } })).status).toBe(200)
    await ask(api, line)
    expect((await ask(api, 'GET /v1/namespace/prod')).status).toBe(404)
  },
)

test('an unmarked namespace lacks the key of the mark, as in older snapshots', () => {
  const log = new Log()
  for (const mark of [undefined, false]) log.write('default', marking(mark))
  expect(log.snapshot().includes('isProduction')).toBe(false)
  expect(markedLog().snapshot().includes('isProduction')).toBe(true)
})

test('a restore follows its backup, and names the marked namespaces that it would remove', () => {
  const log = markedLog()
  const [marked, unmarked, empty] = [log.snapshot(), new Log('dev', 'prod').snapshot(), new Log().snapshot()]
  log.restore(log.adopt(unmarked))
  expect(isProductionIn(log.stores.root, 'prod')).toBe(false)
  log.restore(log.adopt(marked))
  expect(log.delete('prod', true)).toHaveProperty('refused')
  expect(() => log.adopt(empty)).toThrow('lacks dev, prod (marked as production);')
  log.restore(log.adopt(empty, true))
  expect(log.stores.others.size).toBe(0)
})
