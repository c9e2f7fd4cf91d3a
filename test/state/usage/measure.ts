/** Fills a state with each kind of record, and prints its real and its estimated memory as JSON. Needs `--expose-gc`. */
import { randomUUID } from 'node:crypto'
import { decodeCommand, encodeCommand, type StateStore, type Command } from '../../../src/state/index.ts'
import {
  aCheck,
  aCoordinate,
  aNode,
  aPolicy,
  aPreparedQuery,
  aService,
  aSession,
  aToken,
} from '../builders.ts'
import { newStore } from '../../support/new-store.ts'

const count = 8_192
/** What the C library needs for each `ArrayBuffer`, which V8 does not report. */
const nativeBytesPerValue = 150

const put = (key: string, bytes: number): Command => {
  return { type: 'kv-set', key, value: Buffer.alloc(bytes, 1), flags: 0, cas: undefined }
}
const register = (parts: Partial<Command & { type: 'register' }>): Command => {
  return { type: 'register', node: aNode(), skipNodeUpdate: false, service: undefined, checks: [], ...parts }
}
const labels = (at: number, length: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length }, (_, pair) => [`label-${pair}`, `value-${at}-${pair}`]))

interface Workload {
  readonly commands: (at: number) => readonly Command[]
  readonly hasValues?: true
}

const workloads: Readonly<Record<string, Workload>> = {
  'empty keys': { commands: (at) => [put(`config/service/${at}`, 0)] },
  'small values': { commands: (at) => [put(`config/service/${at}`, 100)], hasValues: true },
  'large values': { commands: (at) => [put(`config/service/${at}`, 2_000)], hasValues: true },
  tombstones: {
    commands: (at) => [
      put(`gone/${at}`, 0),
      { type: 'kv-delete', key: `gone/${at}`, recurse: false, cas: undefined },
    ],
  },
  nodes: {
    commands: (at) => [
      register({ node: aNode({ name: `host-${at}`, id: randomUUID(), meta: labels(at, 2) }) }),
      { type: 'set-coordinates', coordinates: [{ node: `host-${at}`, coordinate: aCoordinate(at + 0.5) }] },
    ],
  },
  instances: {
    commands: (at) => [
      register({
        node: aNode({ name: `host-${at % 100}` }),
        service: aService({ id: `web-${at}`, name: `web-${at % 50}`, tags: ['primary', `v${at}`] }),
        checks: [
          aCheck({ id: `service:web-${at}`, serviceId: `web-${at}`, output: `HTTP GET ${at}: 200 OK` }),
        ],
      }),
    ],
  },
  'service names': {
    commands: (at) => [register({ service: aService({ id: `s-${at}`, name: `s-${at}` }) })],
  },
  'tags and metadata': {
    commands: (at) => [
      register({
        service: aService({ id: `web-${at}`, tags: Object.values(labels(at, 10)), meta: labels(at, 10) }),
      }),
    ],
  },
  checks: { commands: (at) => [register({ checks: [aCheck({ id: `check-${at}` })] })] },
  locks: {
    commands(at) {
      const session = aSession({ id: randomUUID(), ttl: '15s' })
      return [
        register({ checks: [aCheck({ id: 'serfHealth' })] }),
        { type: 'create-session', session },
        { type: 'kv-lock', key: `locks/${at}`, value: Buffer.alloc(0), flags: 0, session: session.id },
      ]
    },
  },
  tokens: {
    commands: (at) => [
      {
        type: 'change-access',
        set: {
          tokens: [aToken({ accessorId: randomUUID(), policies: [randomUUID()] })],
          policies: [aPolicy({ id: randomUUID(), name: `policy-${at}` })],
        },
        remove: {},
      },
    ],
  },
  queries: {
    commands: (at) => [
      {
        type: 'set-prepared-query',
        id: randomUUID(),
        isNew: true,
        query: aPreparedQuery({ name: `q-${at}` }),
      },
    ],
  },
}

function memoryBytes(): number {
  // Buffers are freed by the collection after the one that found them.
  for (let round = 0; round < 2; round++) globalThis.gc?.()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

function filled({ commands }: Workload): StateStore {
  const store = newStore()
  let index = 2
  store.apply(index, { type: 'raise-format-level', level: 3 })
  for (let at = 0; at < count; at++) {
    for (const command of commands(at))
      store.apply(++index, decodeCommand(encodeCommand(command, undefined, store.schema), store.schema))
  }
  // Readers leave cached objects behind.
  for (const name of store.services().run().value.keys()) store.instances(name).run()
  return store
}

function restored(original: StateStore): StateStore {
  const store = newStore()
  const restore = store.restore()
  for (const chunk of original.snapshot()) restore.add(chunk)
  restore.finish(original.applied)
  return store
}

/** Kept, so that no measurement includes the release of an earlier state. */
const stores: StateStore[] = []
let measured = memoryBytes()

/** The estimate divided by the real size: after the log was applied, and after a restore. */
function ratios(workload: Workload): readonly number[] {
  const builders = [() => filled(workload), () => restored(stores.at(-1) as StateStore)]
  return builders.map((build) => {
    const before = measured
    const store = build()
    stores.push(store)
    measured = memoryBytes()
    const real = measured - before + (workload.hasValues ? count * nativeBytesPerValue : 0)
    const { recordBytes, historyBytes } = store.usage()
    return Number(((recordBytes + historyBytes) / real).toFixed(2))
  })
}

console.log(JSON.stringify(Object.entries(workloads).map(([name, workload]) => [name, ...ratios(workload)])))
