/** A configuration only loads if its cluster key or invitation can be read, so examples get real ones. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClusterKey, newClusterKey } from '../../src/features/enrolment/cluster-key.ts'
import { formatInvitation } from '../../src/features/enrolment/invitation.ts'
import { Authority } from '../../src/features/enrolment/server/authority.ts'

/** Points `cluster_key_file` and `invite_file` in `text` at new files in `folder`. */
export function withSecretFiles(text: string, folder: string): string {
  return text.replaceAll(/\b(cluster_key_file|invite_file) += ".*"/g, (_, setting: string) => {
    const key = newClusterKey()
    writeFileSync(join(folder, setting), setting === 'invite_file' ? invitationFrom(key) : key)
    return `${setting} = ${JSON.stringify(join(folder, setting))}`
  })
}

function invitationFrom(key: string): string {
  const { certificate: authority } = new Authority(new ClusterKey(key))
  const place = { datacenter: 'dc1', domain: 'consul', cluster: '', servers: [] }
  return formatInvitation({ ...place, id: '7c1d02ab', secret: 'unknown', authority })
}
