import { describe, expect, test } from 'vitest'
import { parseFlags, type FlagTable } from '../../src/config/flags.ts'

const table = {
  server: { kind: 'boolean', help: '' },
  node: { kind: 'text', help: '' },
  join: { kind: 'list', help: '' },
  'node-meta': { kind: 'pairs', help: '' },
  'retry-max': { kind: 'number', help: '' },
  'retry-interval': { kind: 'duration', help: '' },
} as const satisfies FlagTable

const parse = (line: string) => parseFlags(line.split(' ').filter(Boolean), table)

describe('flags', () => {
  test.each([
    ['-node=a', { node: 'a' }],
    ['--node=a', { node: 'a' }],
    ['-node a', { node: 'a' }],
    ['--node a', { node: 'a' }],
    ['-node=', { node: '' }],
    ['-node=a=b', { node: 'a=b' }],
    ['-node -server', { node: '-server' }],
    ['-node a -node b', { node: 'b' }],
    ['-server', { server: true }],
    ['-server=false', { server: false }],
    ['-server=T', { server: true }],
    ['-join a -join=b', { join: ['a', 'b'] }],
    ['-node-meta rack:a:1 -node-meta=cold', { 'node-meta': { rack: 'a:1', cold: '' } }],
    ['-retry-max 3 -retry-interval 1m30s', { 'retry-max': 3, 'retry-interval': 90_000 }],
  ])('%s is understood', (line, values) => {
    expect(parse(line)).toEqual({ values, rest: [], help: false, problems: [] })
  })

  test('the first word without a dash ends them, so that a value may begin with one', () => {
    expect(parse('-server key -5 -node').rest).toEqual(['key', '-5', '-node'])
  })

  test('two dashes end them, a single one is an argument', () => {
    expect(parse('-server -- -node').rest).toEqual(['-node'])
    expect(parse('-server - x').rest).toEqual(['-', 'x'])
  })

  test('help is noticed, unless it is the value of a flag', () => {
    expect(parse('-server -h').help).toBe(true)
    expect(parse('--help').help).toBe(true)
    expect(parse('-node -help').help).toBe(false)
  })

  test('all errors are reported at once, with the flags as typed', () => {
    const { problems } = parse(
      '-serverr -nodde x -retry-max=many --retry-interval 5 -server=maybe -constructor=1 -node',
    )
    expect(problems).toEqual([
      'flag provided but not defined: -serverr; did you mean -server?',
      'flag provided but not defined: -nodde; did you mean -node?',
      '-retry-max=many: expected a whole number such as 3',
      '-retry-interval=5: expected a duration such as 10s or 5m',
      '-server=maybe: expected true or false',
      'flag provided but not defined: -constructor',
      '-node: missing value; expected a text',
    ])
  })
})
