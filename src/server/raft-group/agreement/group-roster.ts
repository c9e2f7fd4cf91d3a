/** This server's Raft group, as it reports it to other servers. */
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { Stop } from '../../../base/stop.ts'
import type { RaftServer, Server, ServerId } from '../../../raft/index.ts'
import type { StateReader } from '../../../state/index.ts'
import { silentMsMax } from '../raft-members.ts'
import type { GroupMember } from './peers.ts'

interface RosterParts {
  readonly raft: Pick<RaftServer, 'status' | 'replicas' | 'onStatus'>
  readonly state: Pick<StateReader, 'catalog'>
  readonly servers: Pick<ServerDirectory, 'byId' | 'nameOf' | 'addressOf'>
}

const lostVotersMax = 16

export class GroupRoster {
  readonly stop: Stop
  readonly #parts: RosterParts
  #known: readonly Server[]
  /** The names of the last voters that were removed without having left. */
  #lostVoters: readonly string[] = []

  constructor(parts: RosterParts) {
    this.#parts = parts
    this.#known = parts.raft.status().configuration.servers
    this.stop = parts.raft.onStatus(({ configuration }) => this.#note(configuration.servers))
  }

  members(): readonly GroupMember[] {
    const { raft, servers } = this.#parts
    const replicas = raft.replicas()
    return raft.status().configuration.servers.map(({ id, address, voter }) => {
      const node = this.#nameOf(id)
      return {
        id,
        voter,
        node,
        address: servers.addressOf(id, address),
        isSilent: (replicas.get(id)?.silentMs ?? 0) >= silentMsMax,
        ...(!voter && !this.#lostVoters.includes(node ?? '') && { isNew: true }),
      }
    })
  }

  #note(group: readonly Server[]): void {
    if (group === this.#known) return
    const isLost = ({ id, voter }: Server): boolean =>
      voter && !group.some((server) => server.id === id) && this.#parts.servers.byId(id)?.status !== 'left'
    const names = this.#known.filter(isLost).flatMap(({ id }) => this.#nameOf(id) ?? [])
    this.#lostVoters = [...this.#lostVoters, ...names].slice(-lostVotersMax)
    this.#known = group
  }

  #nameOf(id: ServerId): string | undefined {
    const { servers, state } = this.#parts
    return servers.nameOf(id) ?? state.catalog.nodeById(id)?.name
  }
}
