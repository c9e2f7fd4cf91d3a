/** Fills the tables of peering as a link would. */
import { importKey, type ImportData } from '../../../../src/features/peering/state/imports.ts'
import type { PeeringPatch } from '../../../../src/features/peering/state/peerings.ts'
import { nodeFields } from '../../../../src/records/node.ts'
import { record } from '../../../../src/records/record.ts'
import { serviceFields } from '../../../../src/records/service.ts'
import type { Command } from '../../../../src/state/index.ts'

interface Options {
  readonly peer?: string
  readonly node?: string
  readonly status?: ImportData['status']
  /** As in a registration. */
  readonly Service?: object
  readonly Node?: object
}

/** The instance `NAME-NUMBER` on the node `nNUMBER` at `10.9.0.NUMBER`, from the datacenter `far` of the peer `east`. */
export function imported(name: string, number: number, options: Options = {}): ImportData {
  const { peer = 'east', node = `n${number}`, status = 'passing', Service, Node } = options
  const Address = `10.9.${number >> 8}.${number & 255}`
  return {
    peer,
    datacenter: 'far',
    node: record(nodeFields).fromJson({ Node: node, Address, ...Node }),
    service: record(serviceFields).fromJson({
      ID: `${name}-${number}`,
      Service: name,
      Port: 80,
      Weights: { Passing: 1, Warning: 1 },
      ...Service,
    }),
    status,
  }
}

export function peersIn(write: (command: Command) => unknown) {
  const ref = (name: string) => ({ name, id: `id-of-${name}` })
  const change = (name: string, verb: 'create' | 'update' | 'delete', patch: PeeringPatch = {}) =>
    write({ type: 'change-peering', ...ref(name), verb, patch })
  const changeImports = (
    peer: string,
    put: readonly ImportData[],
    removed: readonly ImportData[],
    arrived: string[] = [],
  ) =>
    write({
      type: 'change-imports',
      ...ref(peer),
      put,
      removed: removed.map(importKey),
      isReplacement: false,
      arrived,
    })
  return {
    async create(name: string, patch: PeeringPatch = {}) {
      await change(name, 'create', { state: 'ACTIVE', isListAwaited: false, ...patch })
    },
    update: (name: string, patch: PeeringPatch) => change(name, 'update', patch),
    delete: (name: string) => change(name, 'delete'),
    put: (...rows: readonly ImportData[]) => changeImports(rows[0]?.peer ?? '', rows, []),
    /** Completes the awaited service of this row. */
    arrive: (row: ImportData) => changeImports(row.peer, [row], [], [row.service.name]),
    remove: (...rows: readonly ImportData[]) => changeImports(rows[0]?.peer ?? '', [], rows),
  }
}
