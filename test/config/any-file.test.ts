/** Whatever a file says, the agent gets a configuration or reasons why there is none. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { foreignSettings } from '../../src/config/foreign-settings.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { isFull } from '../support/full.ts'

const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }
const fields = [
  'id',
  'name',
  'port',
  'checks',
  'check',
  'ttl',
  'http',
  'interval',
  'header',
  'type',
  'key',
  'args',
  'tags',
]

const value = fc.letrec((tie) => ({
  any: fc.oneof(
    fc.constantFrom<unknown>(
      null,
      true,
      0,
      -1,
      1e300,
      0.5,
      '',
      '0',
      '10s',
      '10.0.0.4',
      '{{ GetPrivateIP }}',
      'unix:///a',
    ),
    fc.string(),
    fc.array(tie('any'), { maxLength: 2 }),
    fc.dictionary(fc.oneof(fc.constantFrom(...fields), fc.string()), tie('any'), { maxKeys: 4 }),
  ),
})).any

test('no value of any setting makes loading a configuration crash', async () => {
  const keys = [...schema.settings.keys(), ...foreignSettings.keys()]
  await fc.assert(
    fc.property(fc.constantFrom(...keys), value, (key, given) => {
      const file = key.split('.').reduceRight<unknown>((inner, part) => ({ [part]: inner }), given)
      const { config, problems } = loadConfig(['-data-dir=/data', '-hcl', JSON.stringify(file)], host, schema)
      expect(config === undefined).toBe(problems.length > 0)
    }),
    { seed: 1, numRuns: isFull ? 5_000 : 1_000 },
  )
})

test('no address template does', async () => {
  const word = fc.constantFrom(
    'GetAllInterfaces',
    'include',
    'attr',
    'join',
    'sort',
    'math',
    'offset',
    'limit',
    '|',
    '(',
    ')',
    '.',
    '"address"',
    '"network"',
    '"+1"',
    '-9',
    '"',
    '`',
    ',',
  )
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 10 }), (words) => {
      const { config, problems } = loadConfig(
        ['-data-dir=/data', `-bind={{ ${words.join(' ')} }}`],
        host,
        schema,
      )
      expect(config === undefined).toBe(problems.length > 0)
    }),
    { seed: 1, numRuns: isFull ? 3_000 : 600 },
  )
})
