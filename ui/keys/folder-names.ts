/** The folders that keys are in. A folder is empty, or ends with a slash. */

export const folderOf = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1)

/** The folders that contain all these keys, from the root downwards. */
export function sharedFolders(entries: readonly { key: string }[]): string[] {
  const first = entries[0]?.key ?? ''
  const folders = [...first.matchAll(/\//g)].map(({ index }) => first.slice(0, index + 1))
  return ['', ...folders.filter((folder) => entries.every(({ key }) => key.startsWith(folder)))]
}

export const sharedFolder = (entries: readonly { key: string }[]): string =>
  sharedFolders(entries).at(-1) ?? ''
