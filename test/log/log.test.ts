import { expect, test } from 'vitest'
import { failure } from '../../src/base/failure.ts'
import { openLog } from '../../src/log/log.ts'

test('lines have the form of Consul', () => {
  const lines: string[] = []
  const log = openLog({
    levels: { level: 'info', areaLevels: {} },
    json: false,
    isColored: false,
    write: (line) => lines.push(line),
    copies: [],
  })
  log.info('Started', { port: 8500, reason: 'it was time', list: ['a'] })
  log.child({ area: 'raft' }).warn('slow')
  log.debug('not for everybody')
  log.error('failed', { error: failure('raft.no-leader') })
  expect(lines.map((line) => line.replace(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/, 'TIME'))).toEqual([
    'TIME [INFO]  agent: Started: port=8500 reason="it was time" list=[a]\n',
    'TIME [WARN]  agent.raft: slow\n',
    'TIME [ERROR] agent: failed: error="No cluster leader" code=raft.no-leader\n',
  ])
})

test('terminals show the same lines with colored levels, and no control characters of others', () => {
  const lines: string[] = []
  const settings = { levels: { level: 'info', areaLevels: {} }, json: false, copies: [] } as const
  const log = openLog({ ...settings, isColored: true, write: (line) => lines.push(line) })
  log.info('registered', { service: 'evil\u001b[31m' })
  expect(lines[0]?.replace(/^\S+ /, '')).toBe(
    '\u001b[32m[INFO]\u001b[39m  agent: registered: service="evil\\u001b[31m"\n',
  )
})
