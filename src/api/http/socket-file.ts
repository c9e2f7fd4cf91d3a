/** Unix domain sockets, through which local clients connect if the file permissions allow it. */
import { chmodSync, chownSync, readFileSync, rmSync, statSync } from 'node:fs'

export interface SocketRights {
  /** The owner, by name or number. If undefined, the owner is unchanged. */
  readonly user?: string
  readonly group?: string
  readonly mode?: number
}

/** Removes the socket of an agent that was killed, because otherwise no new one can be created. */
export function clearSocketFile(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isSocket()) rmSync(path, { force: true })
}

/** Throws an error if the user does not exist, or this process lacks the permission. */
export function setSocketPermissions(path: string, { user, group, mode }: SocketRights): void {
  if (user !== undefined || group !== undefined) {
    chownSync(path, numberOf(user, '/etc/passwd'), numberOf(group, '/etc/group'))
  }
  if (mode !== undefined) chmodSync(path, mode)
}

/** -1 leaves the owner unchanged. */
function numberOf(name: string | undefined, table: '/etc/passwd' | '/etc/group'): number {
  if (name === undefined) return -1
  if (/^\d+$/.test(name)) return Number(name)
  const line = readFileSync(table, 'utf8')
    .split('\n')
    .find((each) => each.startsWith(`${name}:`))
  if (line !== undefined) return Number(line.split(':')[2])
  throw new Error(`"${name}" is not in ${table}; see unix_sockets`)
}
