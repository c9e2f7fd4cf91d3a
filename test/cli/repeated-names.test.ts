import { expect, test } from 'vitest'
import { flagsIn } from '../../src/cli/backup/config-file.ts'
import { write } from '../config/loading.ts'

test('a second block in the file of the snapshot agent keeps the encryption key of the first', () => {
  const text = '{"snapshot_agent": {"snapshot": {"encryption_key_file": "key"}, "snapshot": {"retain": 3}}}'
  expect(flagsIn(write('backup.json', text))).toEqual(['-encryption-key-file=key', '-retain=3'])
})
