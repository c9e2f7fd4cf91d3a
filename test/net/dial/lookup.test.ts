import { expect, onTestFinished, test, vi } from 'vitest'
import { lookupOne } from '../../../src/net/dial/lookup.ts'
import { LookupQueue } from '../../../src/net/dial/lookup-queue.ts'
import { startResolver, type ResolverProcess } from '../../../src/net/dial/resolver-process.ts'

/** The C library of a host whose only address besides the loopback interface is one of IPv6. */
vi.mock('node:dns/promises', async (original) => ({
  ...(await original<object>()),
  lookup: async (_: string, { hints }: { hints: number }) =>
    (hints === 0 ? ['::1', '127.0.0.1'] : ['::1']).map((address) => ({ address })),
}))

test('localhost has its IPv4 address also on a host with only IPv6', async () => {
  expect(await lookupOne('localhost')).toBe('127.0.0.1')
})

/** Names that begin with `slow` wait for `answer`. Each address names the process that found it. */
function aQueue({ canStart = true } = {}) {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const slow = Promise.withResolvers<void>()
  const [asked, starts, running] = [[] as string[], [] as number[], new Set<ResolverProcess>()]
  const askIn =
    (where: string, isAlive = () => true): ResolverProcess['ask'] =>
    async ({ name }) => {
      asked.push(name)
      if (name.startsWith('slow')) await slow.promise
      if (name === 'absent') throw new Error('ENOTFOUND')
      return isAlive() ? [where] : new Promise(() => {})
    }
  const start = async (capacity: number): Promise<ResolverProcess> => {
    starts.push(capacity)
    if (!canStart) throw new Error('EAGAIN')
    const { promise: exited, resolve } = Promise.withResolvers<void>()
    const child: ResolverProcess = {
      ask: askIn('child', () => running.has(child)),
      exited,
      stop: () => (running.delete(child), resolve()),
    }
    running.add(child)
    return child
  }
  const onFailure = vi.fn<(error: unknown) => void>()
  const queue = new LookupQueue({ ask: askIn('agent'), capacity: 2, start, onFailure })
  const find = (name: string) => queue.find({ name, hints: 0 })
  const findMany = (prefix: string, length: number) =>
    Promise.all(Array.from({ length }, (_, at) => find(prefix + at)))
  return { find, findMany, asked, starts, running, onFailure, answer: slow.resolve }
}

test('an answer is shared and not cached, and a burst of fast lookups starts no process', async () => {
  const { find, findMany, asked, starts } = aQueue()
  await expect(Promise.all([find('absent'), find('absent')])).rejects.toThrow('ENOTFOUND')
  await expect(find('absent')).rejects.toThrow('ENOTFOUND')
  expect(asked).toHaveLength(2)
  await findMany('fast', 100)
  await vi.advanceTimersByTimeAsync(1_000)
  expect(starts).toEqual([])
})

test('hundreds of slow names hold up no other, and their processes end only when idle', async () => {
  const { find, findMany, running, answer, onFailure } = aQueue()
  const [slow, fast] = [findMany('slow', 700), find('fast')]
  await vi.advanceTimersByTimeAsync(250)
  expect(await fast).toEqual(['child'])
  await vi.advanceTimersByTimeAsync(120_000)
  expect(running.size).toBe(3)
  answer()
  await slow
  await vi.advanceTimersByTimeAsync(60_000)
  expect(running.size).toBe(0)
  expect(onFailure).not.toHaveBeenCalled()
})

test('processes and waiting names have a limit', async () => {
  const { find, findMany, starts } = aQueue()
  void findMany('slow', 16_384)
  await vi.advanceTimersByTimeAsync(1_000)
  expect(starts).toEqual([64, 256, 512, 512])
  await expect(find('more')).rejects.toThrow('16384 other lookups')
})

test.each([true, false])(
  'the agent takes the lookups of a process that fails (it started: %s)',
  async (canStart) => {
    const { findMany, starts, running, answer, onFailure } = aQueue({ canStart })
    const slow = findMany('slow', 10)
    await vi.advanceTimersByTimeAsync(1_000)
    for (const child of running) child.stop()
    await vi.advanceTimersByTimeAsync(1_000)
    answer()
    expect(new Set((await slow).flat())).toEqual(new Set(['agent']))
    expect(starts).toHaveLength(1)
    expect(onFailure).toHaveBeenCalledOnce()
  },
)

test('a real process returns the addresses and errors of the system', async () => {
  const child = await startResolver(2)
  onTestFinished(() => (child.stop(), child.exited))
  await expect(child.ask({ name: 'a\0b', hints: 0 })).rejects.toMatchObject({ code: 'ERR_INVALID_ARG_VALUE' })
  await expect(child.ask({ name: 'a'.repeat(300), hints: 0 })).rejects.toMatchObject({
    syscall: 'getaddrinfo',
  })
  expect(await child.ask({ name: 'localhost', hints: 0 })).toContain('127.0.0.1')
})

function useExecutable(path: string): void {
  const { execPath } = process
  onTestFinished(() => void (process.execPath = execPath))
  process.execPath = path
}

test.runIf(process.platform === 'linux')('a process starts after the executable was removed', async () => {
  useExecutable('/removed/node')
  const child = await startResolver(2)
  onTestFinished(() => (child.stop(), child.exited))
  expect(await child.ask({ name: 'localhost', hints: 0 })).toContain('127.0.0.1')
})

test('a failed start tells its cause', async () => {
  useExecutable(import.meta.dirname)
  await expect(startResolver(2)).rejects.toThrow(/did not start: spawn .* E[A-Z]+/)
})
