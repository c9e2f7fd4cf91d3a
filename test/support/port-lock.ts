/** Locks between test processes. A lock is a listening socket, so it ends with its holder, however that ends. */
import { createServer } from 'node:net'
import { eventually } from './eventually.ts'

/** What several test files build or download, with the port of its lock. */
const sharedFolders = {
  'the Python example': 8296,
  'sdk/dist': 8297,
  'the repository of Maven': 8298,
} as const

export type SharedFolder = keyof typeof sharedFolders

/** Resolves with a function that releases the lock, or with undefined if somebody else holds it. */
export function tryLock(host: string, port: number): Promise<(() => void) | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer().unref()
    server.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(undefined) : reject(error),
    )
    server.listen(port, host, () => resolve(() => void server.close()))
  })
}

/** Runs `work` while no other test uses the folder. The timeout of the test limits the wait. */
export async function exclusively<T>(folder: SharedFolder, work: () => Promise<T>): Promise<T> {
  const release = await eventually(
    `${folder} is free`,
    () => tryLock('127.0.0.1', sharedFolders[folder]),
    Infinity,
  )
  try {
    return await work()
  } finally {
    release()
  }
}
