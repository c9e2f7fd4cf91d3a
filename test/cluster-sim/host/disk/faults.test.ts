import type realFiles from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { SampleProcess, simulated } from '../sample-process.ts'
import type { Disk, Machine, World } from '../world.ts'
import { fsPromises } from './fs.ts'

const fs = fsPromises as unknown as typeof realFiles
const seeds = 40

async function contents(): Promise<string> {
  const names = await fs.readdir('/data')
  const files = await Promise.all(
    names.map(async (name) => `${name}: ${await fs.readFile(`/data/${name}`, 'latin1')}`),
  )
  return files.join(', ')
}

/** All that the folder contains after `work` and a fault, over many seeds. At first, the file `a` has the text `old`. */
async function outcomes(
  work: (disk: Disk) => Promise<unknown>,
  fault: (machine: Machine, writer: SampleProcess) => void = (machine) => machine.powerOff(),
): Promise<string[]> {
  const scenario = async (world: World): Promise<string> => {
    const machine = world.addMachine('10.0.0.1')
    machine.disk.write('/data/a', 'old')
    const writer = new SampleProcess(machine)
    await writer.run(() => work(machine.disk))
    fault(machine, writer)
    await world.sleep(1_000)
    machine.powerOn()
    return new SampleProcess(machine).run(contents)
  }
  const seen = new Set<string>()
  for (let seed = 1; seed <= seeds; seed++) seen.add(await simulated(scenario, { seed }))
  return [...seen].toSorted()
}

async function sync(path: string): Promise<void> {
  await using handle = await fs.open(path)
  await handle.sync()
}

const append = (text: string): Promise<void> => fs.appendFile('/data/a', text)

test('a loss of power may undo the last writes, but none that were synced', async () => {
  const work = async (): Promise<void> => {
    await append(' synced')
    await sync('/data/a')
    await append(' 1')
    await append(' 2')
  }
  expect(await outcomes(work)).toEqual(['a: old synced', 'a: old synced 1', 'a: old synced 1 2'])
})

test('a sync that has not returned promises nothing', async () => {
  const work = async (disk: Disk): Promise<void> => {
    await append(' new')
    const handle = await fs.open('/data/a')
    disk.slowDown(100)
    void handle.sync()
    await sleep(10)
  }
  expect(await outcomes(work)).toEqual(['a: old', 'a: old new'])
})

test('a sync does not cover what is written while it runs', async () => {
  const work = async (disk: Disk): Promise<void> => {
    const handle = await fs.open('/data/a', 'a')
    await handle.write(' before')
    const speedUp = disk.slowDown(100)
    const syncing = handle.sync()
    speedUp()
    await handle.write(' during')
    await syncing
  }
  expect(await outcomes(work)).toEqual(['a: old before', 'a: old before during'])
})

test('a write may be torn, but only between sectors', async () => {
  const sizes = (await outcomes(() => append('x'.repeat(1_200)))).map((text) => text.length - 'a: '.length)
  expect(sizes).toEqual([3, 512, 1_024, 1_203])
})

test('the machine writes everything back by itself within 35 s', async () => {
  const work = (): Promise<unknown> => fs.writeFile('/data/b', 'new').then(() => sleep(35_000))
  expect(await outcomes(work)).toEqual(['a: old, b: new'])
})

test('a killed process loses no write', async () => {
  expect(
    await outcomes(
      () => append(' new'),
      (_, writer) => writer.kill(),
    ),
  ).toEqual(['a: old new'])
})

test('a file that is overwritten without a sync may be empty', async () => {
  expect(await outcomes(() => fs.writeFile('/data/a', 'new'))).toEqual(['a: ', 'a: new'])
})

async function replace(): Promise<void> {
  await fs.writeFile('/data/b', 'new', { flush: true })
  await fs.rename('/data/b', '/data/a')
}

test('a rename is whole, but durable only once its folder is synced', async () => {
  expect(await outcomes(replace)).toEqual(['a: new', 'a: old, b: new'])
  expect(await outcomes(() => replace().then(() => sync('/data')))).toEqual(['a: new'])
})

test('the sync of a folder does not cover the content of its files', async () => {
  const work = (): Promise<void> => fs.writeFile('/data/b', 'new').then(() => sync('/data'))
  expect(await outcomes(work)).toEqual(['a: old, b: ', 'a: old, b: new'])
})

test('a removed file may come back', async () => {
  expect(await outcomes(() => fs.rm('/data/a'))).toEqual(['', 'a: old'])
})

function onDisk(work: (disk: Disk) => Promise<void>): () => Promise<void> {
  return () =>
    simulated((world) => {
      const machine = world.addMachine('10.0.0.1')
      machine.disk.write('/data/a', 'old')
      return new SampleProcess(machine).run(() => work(machine.disk))
    })
}

const noSpace = { code: 'ENOSPC' }

test(
  'a full disk takes only what fits into the blocks that a file has',
  onDisk(async (disk) => {
    const free = disk.fill()
    const handle = await fs.open('/data/a', 'a')
    expect((await fs.statfs('/data')).bavail).toBe(0)
    expect((await handle.write(Buffer.alloc(5_000))).bytesWritten).toBe(4_093)
    await expect(handle.write('more')).rejects.toMatchObject(noSpace)
    await expect(fs.writeFile('/data/b', 'new')).rejects.toMatchObject(noSpace)
    await expect(fs.mkdir('/data/folder')).rejects.toMatchObject(noSpace)
    free()
    await handle.write('more')
  }),
)

test(
  'a removed file frees its space once it is closed',
  onDisk(async (disk) => {
    disk.fill()
    const handle = await fs.open('/data/a')
    await fs.rm('/data/a')
    await expect(fs.writeFile('/data/b', 'new')).rejects.toMatchObject(noSpace)
    await handle.close()
    await fs.writeFile('/data/b', 'new')
  }),
)

test(
  'a slow disk delays each operation, and four run at once',
  onDisk(async (disk) => {
    const speedUp = disk.slowDown(1_000)
    const endMs = (): Promise<number> => fs.stat('/data/a').then(() => performance.now())
    const endsMs = await Promise.all(Array.from({ length: 5 }, endMs))
    expect(endsMs.map((ms) => ms > 750 && ms < 1_251)).toEqual([true, true, true, true, false])
    speedUp()
    const startMs = performance.now()
    expect((await endMs()) - startMs).toBeLessThan(1)
  }),
)
