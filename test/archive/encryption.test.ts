/** Key files of backups, as editors save them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { encrypt, keyInFile, readable } from '../../src/archive/encryption.ts'

const passphrase = 'twelve letters or more'

test.each([`\ufeff${passphrase}\r\n`, `\ufeff# a note\r\n${passphrase}`])(
  'a byte order mark is no part of the key in %j',
  (content) => {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-key-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'key'), content)
    expect(keyInFile(join(folder, 'key'))).toBe(passphrase)
  },
)

test('a backup opens for which an older release took that mark as part of the key', async () => {
  const backup = await encrypt(new Blob(['state']).stream(), `\ufeff${passphrase}`)
  expect(await text(await readable(backup, passphrase))).toBe('state')
})
