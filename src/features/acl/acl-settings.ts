/** The server settings that the ACL endpoints need. */
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { AclSettings, ResetFile } from '../../ports/acl.ts'
import type { ConfigWithAcl } from './settings.ts'

type Config = Pick<ConfigWithAcl, 'acl' | 'primaryDatacenter' | 'nodeName' | 'dataDir' | 'isSecured'>

export function aclSettings(
  { acl, primaryDatacenter, nodeName, dataDir, isSecured }: Config,
  { usage, replication }: Pick<AclSettings, 'usage' | 'replication'>,
): AclSettings {
  const { replicatesTokens, defaultPolicy, downPolicy } = acl
  return {
    primaryDatacenter,
    replicatesTokens,
    nodeName,
    defaultPolicy,
    downPolicy,
    usage,
    replication,
    hasClusterKey: isSecured,
    resetFile: dataDir === undefined ? noFile : resetFileIn(dataDir),
  }
}

const noFile: ResetFile = { read: async () => undefined, remove: async () => {} }

function resetFileIn(dataDir: string): ResetFile {
  const path = join(dataDir, 'acl-bootstrap-reset')
  return {
    async read() {
      const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return ''
        throw error
      })
      const [index] = /^\s*\d+/.exec(text) ?? []
      return index === undefined ? undefined : Number(index)
    },
    remove: () => rm(path, { force: true }),
  }
}
