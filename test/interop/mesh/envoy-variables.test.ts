/** Real Envoy accepts whatever `escapePercent` leaves of a text. */
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { accessLogs } from '../../../src/features/mesh/envoy/access-logs.ts'
import { socketAddress } from '../../../src/features/mesh/envoy/json.ts'
import { httpManager } from '../../../src/features/mesh/envoy/listeners.ts'
import { anyHost, headerChanges, routeConfiguration } from '../../../src/features/mesh/envoy/routes.ts'
import { escapePercent, variableForms } from '../../../src/features/mesh/envoy/variables.ts'
import { serviceProxy } from '../../../src/records/proxy.ts'
import { findProgram } from '../../support/find-program.ts'

const envoy = findProgram('envoy')
const endings = [
  '',
  '()',
  ':3',
  '(a)',
  '(a):3',
  '(:path)',
  '(a?b)',
  '(a?b?c)',
  '(a:b)',
  '(a:PLAIN)',
  '(a:FIELD:b)',
  '(a:)',
  '(%s.%3f %Y)',
  '(%n)',
  '(%-n)',
  '(%En)',
  '(NQ:ORIG)',
  '(NUMBER)',
  '(DS_RX_BEG:US_CX_END:ms)',
]

test.skipIf(!envoy)('in headers and in access logs, with every kind of argument', () => {
  const names = ['UNKNOWN', ...variableForms.flatMap(([each]) => each)]
  const texts = names.flatMap((name) => endings.map((ending) => `%${name}${ending}%`))
  const kept = texts.filter((text) => escapePercent(text) === text)
  expect(names.filter((name) => !kept.some((text) => text.startsWith(`%${name}`)))).toEqual(['UNKNOWN'])
  const all = [...new Set(kept), '%UNKNOWN%', '%PROTOCOL(a):3%', '%START_TIME(%n)%', '5%', '%%', '%%%']
  const set = Object.fromEntries(all.map((text, at) => [`h${at}`, text]))
  const logsWith = (format: object) =>
    serviceProxy.fromJson({ AccessLogs: { Enabled: true, ...format } }).accessLogs
  const route = {
    match: { prefix: '/' },
    direct_response: { status: 200 },
    ...headerChanges({ requestHeaders: { add: {}, set, remove: [] } }),
  }
  const filter = httpManager(routeConfiguration('a', [anyHost('a', [route])]), {
    protocol: 'http',
    statPrefix: 'a',
    logs: logsWith({ JSONFormat: JSON.stringify({ ...set, nested: { list: ['%UNKNOWN%'] } }) }),
  })
  const listener = {
    address: socketAddress('127.0.0.1', 0),
    access_log: accessLogs(logsWith({ TextFormat: all.join(' ') })),
    filter_chains: [{ filters: [filter] }],
  }
  const config = JSON.stringify({ static_resources: { listeners: [listener] } })
  const { status, stderr } = spawnSync(envoy ?? '', [
    '--mode',
    'validate',
    '-l',
    'error',
    '--config-yaml',
    config,
  ])
  expect({ status, errors: stderr.toString().slice(-300) }).toEqual({ status: 0, errors: '' })
})
