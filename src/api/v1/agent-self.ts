import type { ApiReply } from '../../ports/request.ts'
import { consulVersion, version } from '../../base/version.ts'
import type { AgentContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { memberJson } from '../../consul-json/member.ts'
import { coordinateJson } from '../../consul-json/coordinate.ts'
import { emptyReply, jsonReply } from '../replies.ts'

/** The date that Consul reports for manual builds. Our sources run without a build. */
const buildDate = '1970-01-01T00:00:01Z'

export function readSelf({ self, membership }: AgentContext): ApiReply {
  const member = membership.members().find(({ name }) => name === self.nodeName)
  const coordinate = self.coordinate()
  return jsonReply({
    Config: {
      Datacenter: self.datacenter,
      PrimaryDatacenter: self.primaryDatacenter,
      NodeName: self.nodeName,
      NodeID: self.nodeId,
      Revision: `proconsul-${version}`,
      Server: self.server,
      // Clients and tools choose their behaviour by the Consul release.
      Version: consulVersion,
      BuildDate: buildDate,
      BindAddr: self.debugConfig['BindAddr'],
    },
    DebugConfig: self.debugConfig,
    Coord: coordinate ? coordinateJson(coordinate) : null,
    Member: member ? memberJson(member) : null,
    Stats: self.stats(),
    Meta: self.meta,
    ...self.selfFields?.(),
  })
}

export function readVersion(): ApiReply {
  return jsonReply({
    SHA: '',
    BuildDate: buildDate,
    HumanVersion: consulVersion,
    FIPS: '',
    Proconsul: version,
  })
}

export async function leave({ self }: AgentContext, { query }: Call): Promise<ApiReply> {
  await self.leave(query.has('force'))
  return emptyReply
}

export async function reload({ self }: AgentContext): Promise<ApiReply> {
  await self.reload()
  return emptyReply
}
