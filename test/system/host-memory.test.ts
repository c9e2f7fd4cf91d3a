import { expect, test } from 'vitest'
import { hardLimit } from '../../src/system/host-memory.ts'

const [soft, hard] = ['memory.soft_limit_in_bytes', 'memory.limit_in_bytes']

test.each<[string, Record<string, string>, number]>([
  ['a reservation in a container', { [soft]: '128\n', [hard]: '4096\n' }, 4_096],
  ['a reservation on a host', { [`app/${soft}`]: '128', [`app/${hard}`]: '512', [hard]: '4096' }, 512],
  [
    'a limited parent',
    { [soft]: '128', [hard]: '4096', 'memory.stat': 'rss 1\nhierarchical_memory_limit 256\n' },
    256,
  ],
  ['a hard limit', { [soft]: '4096', [hard]: '128' }, 128],
  ['cgroup v2', {}, 128],
])('only a hard limit counts: %s', (_, files, expected) => {
  const read = (file: string): string =>
    file === '/proc/self/cgroup'
      ? '5:cpu:/\n4:memory:/app\n'
      : (files[file.replace('/sys/fs/cgroup/memory/', '')] ?? '')
  expect(hardLimit(128, read)).toBe(expected)
})
