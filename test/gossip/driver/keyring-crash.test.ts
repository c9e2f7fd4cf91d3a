import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { canRecord, record } from '../../raft/crash/recording.ts'

test.skipIf(!canRecord())(
  'the keyring on disk survives a power loss as soon as a change is confirmed',
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'keyring-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const program = join(import.meta.dirname, 'install-key.ts')
    const recorded = join(folder, 'recorded')
    const operations = record([program], { folder: recorded, scratch: folder })
    const steps = operations.map(({ kind, ...rest }) =>
      [kind, 'path' in rest ? rest.path : rest.text].join(' '),
    )
    expect(steps.slice(steps.indexOf('rename serf/local.keyring.new'))).toEqual([
      'rename serf/local.keyring.new',
      'sync serf',
      'line installed',
    ])
    expect(steps).toContain('sync serf/local.keyring.new')
  },
)
