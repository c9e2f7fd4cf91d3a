/** The format level of a cluster covers only its own servers. What other agents must understand depends on their tags. */
import { formatTag, releaseTag } from '../../agent/membership/tags.ts'
import type { ClusterPorts } from '../../server/tasks.ts'

/** The live Proconsul agents of this datacenter below `level`, and in the primary also the servers of other datacenters. */
export function agentsBelow(
  level: number,
  cluster: Pick<ClusterPorts, 'pool' | 'wan'> | undefined,
  { datacenter, primaryDatacenter }: { readonly datacenter: string; readonly primaryDatacenter: string },
): string[] {
  const servers = datacenter === primaryDatacenter ? (cluster?.wan?.members() ?? []) : []
  return [...(cluster?.pool.members() ?? []), ...servers.filter(({ tags }) => tags['dc'] !== datacenter)]
    .filter(({ status, tags }) => status === 'alive' && releaseTag in tags && Number(tags[formatTag]) < level)
    .map(({ name }) => name)
}
