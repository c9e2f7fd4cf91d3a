/** Planted bugs that a run in one namespace cannot see, each with a short plan that must find it. */
import type { Mutation } from '../../cluster-sim/mutations.ts'
import type { Namespace, Operation } from './plan.ts'

export interface Leak extends Mutation {
  readonly operations: readonly Operation[]
  /** Matches the description of the first difference. */
  readonly finding: RegExp
}

const setKey = (name: Namespace): Operation => ({
  type: 'set-key',
  key: 'y',
  value: name,
  how: 'put',
  in: name,
})

export const register = (name: Namespace, port: number): Operation => ({
  type: 'register',
  in: name,
  node: 'a',
  id: 'web-1',
  service: 'web',
  port,
  tags: [],
  weight: 1,
  threshold: 0,
  check: 'ttl',
  status: 'passing',
  isInMesh: false,
})

const inStores = { file: 'src/state/namespaces/stores.ts', find: `root.skip(position)\n      const store =` }

export const leaks = {
  'write-reaches-longer-name': {
    ...inStores,
    replace: `for (const [name, other] of this.#others)
        if (name.slice(0, -1) === nameOnEnvelope(envelope) && command.type === 'kv-set') other.apply(position, command, writtenAt)
      ${inStores.find}`,
    effect: 'A key that is written in dev also changes in dev2.',
    operations: [setKey('dev2'), setKey('dev')],
    finding: /^ {2}step 2: .* in dev2 has "y=dev"/,
  },
  'write-reaches-default': {
    ...inStores,
    replace: `if (command.type === 'kv-set') root.apply(position, command, writtenAt)\nelse ${inStores.find}`,
    effect: 'A key that is written in a namespace also changes in default.',
    operations: [setKey('dev')],
    finding: /decoys have .* at kv\//,
  },
  'namespaces-share-folder': {
    file: 'src/namespaces/agent/folders.ts',
    find: `dataDir: pathIn(config, namespace)`,
    replace: `dataDir: pathIn(config, namespace.slice(0, 3))`,
    effect: 'After a restart, an agent publishes the instance of one namespace in another.',
    operations: [
      register('dev', 10_001),
      register('dev2', 10_002),
      { type: 'restart-client', node: 'a', signal: 'SIGKILL' },
    ],
    finding: /step 3: .* in dev .*10002/,
  },
  'wiped-host-forgets-namespaces': {
    file: 'src/namespaces/agent/local-namespaces.ts',
    find: `if (!isOtherNamespace(name) || this.#isStopped) return`,
    replace: `if (name) return`,
    effect: 'The instances of a wiped host stay in the catalog of a namespace.',
    operations: [register('dev', 10_001), { type: 'wipe-client', node: 'a' }],
    finding: /step 2: .* in dev stays at \{a\/web-1/,
  },
} satisfies Record<string, Leak>
