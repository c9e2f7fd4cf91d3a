/** Each case runs in a real folder and in a simulated one, and must have the same result or error. */
import real, { type FileHandle } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { simulated } from '../sample-process.ts'
import { fsPromises } from './fs.ts'

type Files = typeof real
type Case = (fs: Files, at: (name: string) => string) => Promise<unknown>

/** Resolves with the content of `file` afterwards. */
const withHandle =
  (flags: string, use: (handle: FileHandle) => Promise<unknown>): Case =>
  async (fs, at) => {
    await using handle = await fs.open(at('file'), flags)
    await use(handle)
    return await fs.readFile(at('file'), 'latin1')
  }

/** Each begins with `file`, which has the text `content`, with `folder/inner`, and with the folder `empty`. */
const cases: Readonly<Record<string, Case>> = {
  'reading a missing file': (fs, at) => fs.readFile(at('missing')),
  'reading a folder': (fs, at) => fs.readFile(at('folder')),
  'reading below a file': (fs, at) => fs.readFile(at('file/below')),
  'writing in a missing folder': (fs, at) => fs.writeFile(at('missing/file'), ''),
  'writing over a folder': (fs, at) => fs.writeFile(at('folder'), ''),
  'writing below a file': (fs, at) => fs.writeFile(at('file/a/b'), ''),
  'creating a file that exists': (fs, at) => fs.writeFile(at('file'), '', { flag: 'wx' }),
  'appending to a file': (fs, at) =>
    fs.appendFile(at('file'), '!').then(() => fs.readFile(at('file'), 'utf8')),
  'listing a file': (fs, at) => fs.readdir(at('file')),
  'listing all below a folder': async (fs, at) => (await fs.readdir(at(''), { recursive: true })).toSorted(),
  'making a folder that exists': (fs, at) => fs.mkdir(at('folder')),
  'making a folder in a missing one': (fs, at) => fs.mkdir(at('a/b')),
  'making folders': async (fs, at) => (await fs.mkdir(at('a/b'), { recursive: true })) === at('a'),
  'making folders over a file': (fs, at) => fs.mkdir(at('file'), { recursive: true }),
  'making folders below a file': (fs, at) => fs.mkdir(at('file/a/b'), { recursive: true }),
  'the mode of a new folder': async (fs, at) => {
    await fs.mkdir(at('a'), { mode: 0o700 })
    return (await fs.stat(at('a'))).mode
  },
  'renaming a missing file': (fs, at) => fs.rename(at('missing'), at('other')),
  'renaming into a missing folder': (fs, at) => fs.rename(at('file'), at('missing/file')),
  'renaming a file over a folder': (fs, at) => fs.rename(at('file'), at('empty')),
  'renaming a folder over a file': (fs, at) => fs.rename(at('folder'), at('file')),
  'renaming a folder over a full one': (fs, at) => fs.rename(at('empty'), at('folder')),
  'renaming a folder over an empty one': (fs, at) =>
    fs.rename(at('folder'), at('empty')).then(() => fs.readdir(at('empty'))),
  'linking to a name that exists': (fs, at) => fs.link(at('file'), at('folder/inner')),
  'removing a missing file': (fs, at) => fs.rm(at('missing')),
  'removing a missing file by force': (fs, at) => fs.rm(at('missing'), { force: true }),
  'removing a folder': (fs, at) => fs.rm(at('folder')),
  'unlinking a missing file': (fs, at) => fs.unlink(at('missing')),
  'unlinking a folder': (fs, at) => fs.unlink(at('folder')),
  'opening a file for writing': withHandle('w', async () => {}),
  'writing beyond the end': withHandle('r+', (handle) => handle.write(Buffer.from('!'), 0, 1, 9)),
  'writing text at a position': withHandle('r+', (handle) => handle.write('!', 3)),
  'writing at a position while appending': withHandle('a', (handle) =>
    handle.write(Buffer.from('!'), 0, 1, 0),
  ),
  'writing what is open for reading': withHandle('r', (handle) => handle.write('!')),
  'reading what is open for writing': withHandle('a', (handle) => handle.read(Buffer.alloc(1))),
  'writing what is closed': withHandle('r+', (handle) => handle.close().then(() => handle.write('!'))),
  'syncing what is closed': withHandle('r+', (handle) => handle.close().then(() => handle.sync())),
  'shrinking and growing': withHandle('r+', (handle) => handle.truncate(2).then(() => handle.truncate(4))),
  'reading a file that was removed': async (fs, at) => {
    await using handle = await fs.open(at('file'))
    await fs.rm(at('file'))
    return (await handle.read(Buffer.alloc(20), 0, 20, 2)).bytesRead
  },
}

async function outcomeOf(use: Case, fs: Files, parent: string): Promise<unknown> {
  const folder = await fs.mkdtemp(join(parent, 'proconsul-cluster-sim-'))
  const at = (name: string): string => join(folder, name)
  for (const name of ['folder', 'empty']) await fs.mkdir(at(name))
  for (const name of ['file', 'folder/inner']) await fs.writeFile(at(name), 'content')
  const outcome = await use(fs, at).catch(({ code, message }: NodeJS.ErrnoException) => code ?? message)
  await fs.rm(folder, { recursive: true })
  return outcome
}

test.each(Object.entries(cases))('%s is as in Node.js', async (_, use) => {
  const seen = await simulated(() => outcomeOf(use, fsPromises as unknown as Files, '/tmp'))
  expect(seen).toEqual(await outcomeOf(use, real, tmpdir()))
})
