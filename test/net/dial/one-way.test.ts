import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '../../..')
const sources = globSync('src/**/*.ts', { cwd: root }).filter((file) => !file.startsWith('src/net/dial/'))
const using = (pattern: RegExp): string[] =>
  sources.filter((file) => pattern.test(readFileSync(join(root, file), 'utf8'))).toSorted()

test('only src/net/dial/ looks up names and opens TCP connections', () => {
  expect(using(/(from |\()'node:dns(\/promises)?'/)).toEqual([])
  expect(
    using(/import (\w+|\* as \w+|\{[^}]*\b(connect|createConnection)\b[^}]*\}) from '(node:)?net'/),
  ).toEqual([])
  // They only inspect a socket.
  expect(using(/new Socket\(/)).toEqual([
    'src/system/node-internals/check.ts',
    'src/system/node-internals/shared-reads.ts',
  ])
})

test('UDP sockets, which would look up a name themselves, are in files that give them IP addresses', () => {
  expect(using(/import \{[^}]*\bcreateSocket\b/)).toEqual([
    'src/agent/local/probes/udp.ts',
    'src/agent/telemetry/statsd.ts',
    'src/dns/sockets/recursor.ts',
    'src/dns/sockets/udp.ts',
    'src/gossip/driver/sockets.ts',
  ])
})
