/** `node:fs` and `node:fs/promises`, on the disk of the running process. */
import { constants, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import { current, notSimulated } from '../kernel/kernel.ts'
import { fileError, totalBlocks, type SimulatedDisk } from './disk.ts'
import { FileHandle } from './file-handle.ts'
import { blockBytes } from './file.ts'
import { Folder } from './folder.ts'
import { OpenFile, statsOf, writeOf, type WriteArguments } from './open-file.ts'
import { blocking, inThread, promised, type Callback, type Sync } from './operation.ts'

type Data = string | Uint8Array

interface Options {
  readonly encoding?: BufferEncoding | null
  readonly flag?: string
  readonly flush?: boolean
  readonly force?: boolean
  readonly mode?: number
  readonly recursive?: boolean
  readonly throwIfNoEntry?: boolean
  readonly withFileTypes?: boolean
}

const disk = (): SimulatedDisk => current().machine.disk

function withFile<T>(path: string, flags: string, use: (file: OpenFile) => T, mode?: number): T {
  const file = new OpenFile(path, flags, mode)
  try {
    return use(file)
  } finally {
    file.release()
  }
}

function readFile(path: string | URL, options?: Options | BufferEncoding): Data {
  // Only the files of the program itself are named by a URL.
  const bytes = path instanceof URL ? readFileSync(path) : withFile(path, 'r', (file) => file.readAll())
  const encoding = typeof options === 'string' ? options : options?.encoding
  return encoding ? bytes.toString(encoding) : bytes
}

function writeFile(sync: Sync, path: string, data: Data, { flag = 'w', flush, mode }: Options = {}): void {
  const write = (file: OpenFile): void => {
    file.writeAll(data, sync)
    if (flush) sync(file.inode)
  }
  withFile(path, flag, write, mode)
}

/** Returns the first folder that it has made. */
function mkdir(path: string, options?: Options): string | undefined {
  if (!options?.recursive) {
    disk().makeFolder(path, options?.mode)
    return undefined
  }
  if (disk().find(path) instanceof Folder) return undefined
  const first = disk().exists(dirname(path)) ? undefined : mkdir(dirname(path), options)
  disk().makeFolder(path, options.mode)
  return first ?? path
}

function mkdtemp(prefix: string): string {
  const path = `${prefix}${current()
    .random.below(36 ** 6)
    .toString(36)}`
  disk().makeFolder(path)
  return path
}

function readdir(path: string, options?: Options): (string | object)[] {
  const names = namesIn(path, options)
  if (!options?.withFileTypes) return names
  if (options.recursive) notSimulated('a recursive readdir with withFileTypes')
  return names.map((name) => ({ ...stat(join(path, name)), name, parentPath: path }))
}

function namesIn(path: string, options?: Options): string[] {
  const folder = disk().get(path, 'scandir')
  if (!(folder instanceof Folder)) throw fileError('ENOTDIR', 'scandir', path)
  return [...folder.entries.keys()].toSorted().flatMap((name) => {
    const isEntered = options?.recursive && folder.entries.get(name) instanceof Folder
    const below = isEntered ? namesIn(join(path, name), options) : []
    return [name, ...below.map((inner) => join(name, inner))]
  })
}

function rm(path: string, options?: Options): void {
  if (options?.force && !disk().exists(path)) return
  if (disk().get(path, 'lstat') instanceof Folder && !options?.recursive)
    throw Object.assign(fileError('EISDIR', 'rm', path), { code: 'ERR_FS_EISDIR' })
  disk().unlink(path)
}

function unlink(path: string): void {
  if (disk().get(path, 'unlink') instanceof Folder) throw fileError('EISDIR', 'unlink', path)
  disk().unlink(path)
}

function stat(path: string, options?: Options): object | undefined {
  return options?.throwIfNoEntry === false && !disk().exists(path)
    ? undefined
    : statsOf(disk().get(path, 'stat'))
}

function statfs(path: string): object {
  disk().get(path, 'statfs')
  const free = disk().freeBlocks()
  return { bsize: blockBytes, blocks: totalBlocks, bfree: free, bavail: free, files: 2 ** 22, ffree: 2 ** 21 }
}

type Call = (sync: Sync, ...given: never[]) => unknown

const withoutSync =
  (call: (...given: never[]) => unknown): Call =>
  (_sync, ...given) =>
    call(...given)

/** These exist as promises, with a callback, and blocking. */
const callsByPath: Readonly<Record<string, Call>> = {
  access: (_sync, path: string) => void disk().get(path, 'access'),
  appendFile: (sync, path: string, data: Data, options?: Options) =>
    writeFile(sync, path, data, { flag: 'a', ...options }),
  chmod: (_sync, path: string, mode: number) => void (disk().get(path, 'chmod').mode = mode & 0o7777),
  chown: (_sync, path: string) => void disk().get(path, 'chown'),
  copyFile: (sync, from: string, to: string) => writeFile(sync, to, readFile(from)),
  link: (_sync, from: string, to: string) => disk().link(to, disk().get(from, 'link'), 'link'),
  lstat: withoutSync(stat),
  mkdir: withoutSync(mkdir),
  mkdtemp: withoutSync(mkdtemp),
  readdir: withoutSync(readdir),
  readFile: withoutSync(readFile),
  rename: (_sync, from: string, to: string) => disk().rename(from, to),
  rm: withoutSync(rm),
  stat: withoutSync(stat),
  statfs: withoutSync(statfs),
  truncate: (_sync, path: string, size: number = 0) => withFile(path, 'r+', (file) => file.truncate(size)),
  unlink: withoutSync(unlink),
  writeFile,
}

const callsByDescriptor: Readonly<Record<string, Call>> = {
  close: (_sync, fd: number) => OpenFile.of(fd, 'close').release(),
  fdatasync: (sync, fd: number) => sync(OpenFile.of(fd, 'fdatasync').inode),
  fstat: (_sync, fd: number) => statsOf(OpenFile.of(fd, 'fstat').inode),
  fsync: (sync, fd: number) => sync(OpenFile.of(fd, 'fsync').inode),
  open: (_sync, path: string, flags: string | number = 'r', mode?: number) =>
    new OpenFile(path, flags, mode).fd,
  write: (sync, fd: number, ...given: WriteArguments) =>
    OpenFile.of(fd, 'write').write(...writeOf(...given), sync),
}

const asPromise =
  (call: Call) =>
  (...given: never[]) =>
    promised((sync) => call(sync, ...given))

const asBlocking =
  (call: Call) =>
  (...given: never[]) =>
    blocking((sync) => call(sync, ...given))

const withCallback =
  (call: Call) =>
  (...given: never[]) => {
    const done = typeof given.at(-1) === 'function' ? (given.pop() as unknown as Callback<unknown>) : () => {}
    inThread((sync) => call(sync, ...given), done)
  }

const allCalls = Object.entries({ ...callsByPath, ...callsByDescriptor })

export const fsPromises = {
  ...Object.fromEntries(Object.entries(callsByPath).map(([name, call]) => [name, asPromise(call)])),
  constants,
  open: (path: string, flags: string | number = 'r', mode?: number) =>
    promised(() => new FileHandle(new OpenFile(path, flags, mode))),
}

export const fs = {
  ...Object.fromEntries(allCalls.map(([name, call]) => [name, withCallback(call)])),
  ...Object.fromEntries(allCalls.map(([name, call]) => [`${name}Sync`, asBlocking(call)])),
  constants,
  existsSync: (path: string) => disk().exists(path),
}
