import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LineWriter, logFailures } from '../../../src/system/files/line-writer.ts'

/** A log whose disk stands still until `thaw`. */
function frozenLog() {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-lines-'))
  const name = join(folder, 'log')
  const file = openSync(name, 'a')
  onTestFinished(() => {
    closeSync(file)
    rmSync(folder, { recursive: true })
  })
  const disk = Promise.withResolvers<number>()
  const failures: string[] = []
  const writer = new LineWriter({
    name,
    descriptor: () => file,
    prepare: () => disk.promise,
    onFailure: ({ message }) => void failures.push(message),
  })
  const lastFailures = () => logFailures().filter((each) => each.name === name)
  return {
    writer,
    failures,
    lastFailures,
    thaw: () => disk.resolve(Infinity),
    text: () => readFileSync(name, 'utf8'),
  }
}

test('lines wait for the disk up to a limit; the loss of later ones is reported once', async () => {
  const { writer, failures, lastFailures, thaw, text } = frozenLog()
  const line = `${'x'.repeat(1_048_575)}\n`
  for (let count = 0; count < 20; count++) writer.write(line)
  expect(failures).toEqual(['8388608 bytes are already waiting for the disk'])
  expect(lastFailures()).toHaveLength(1)
  thaw()
  await writer.flushed()
  writer.write('later\n')
  await writer.flushed()
  expect(text() === `${line.repeat(8)}later\n`).toBe(true)
  expect(lastFailures()).toEqual([])
})

test('a process that crashes still writes its last lines, and only once', async () => {
  const { writer, thaw, text } = frozenLog()
  for (const line of ['one\n', 'two\n']) writer.write(line)
  writer.flushSync()
  expect(text()).toBe('one\ntwo\n')
  thaw()
  await writer.flushed()
  expect(text()).toBe('one\ntwo\n')
})
