/** Which user the entrypoint becomes, and whose files it takes. A script that prints its user replaces the program. */
import { expect, test } from 'vitest'
import { ifFull } from '../support/full.ts'
import { output } from './engine.ts'

const prelude = String.raw`
  mkdir /tmp/bin; printf '#!/bin/sh\nls /consul/config >/dev/null && id -u\n' >/tmp/bin/proconsul; chmod 755 /tmp/bin/*
  ln -s proconsul /tmp/bin/consul; PATH=/tmp/bin:$PATH
  # OWNER FILE: the data of an agent, in the folder that a case may name in $at.
  at=/consul/data
  data() { mkdir -p $at/raft; touch $at/node-id $at/$2; chown -R $1:1000 $at; }
  config() { at=/consul/config; chown $1:$1 $at; chmod 700 $at; }`

// prettier-ignore
const cases: readonly [name: string, setUp: string, command: string, user: number, owners: number][] = [
  ['a new volume', ':', 'agent', 1000, 1000],
  ['a new host directory', 'chown 0:0 $at', 'agent', 1000, 1000],
  ['our own data of root', 'data 0 raft/CURRENT', 'agent', 1000, 1000],
  ['our own data with a new CONSUL_UID', 'data 1000 raft/CURRENT; export CONSUL_UID=7', 'agent', 7, 7],
  ["Consul's client", 'data 100', 'agent', 100, 100],
  ["Consul's server, for a command", 'data 100 raft/raft.db', 'validate', 100, 100],
  ["Consul's server with a new CONSUL_UID", 'data 100 raft/wal; export CONSUL_UID=7', 'agent', 7, 100],
  ["a new folder beside Consul's data", 'data 100 raft/wal', 'agent -data-dir=/new', 1000, 100],
  ["our own data within Consul's", 'data 100 raft/wal; at=$at/new; data 1000 raft/CURRENT', 'agent -data-dir=$at', 1000, 1000],
  ['a closed configuration of Consul', 'config 100', 'validate', 1000, 100],
]

// prettier-ignore
const variants: typeof cases = [
  ['a new host directory for a backup', 'chown 0:0 $at', 'snapshot save', 1000, 1000],
  ["an empty volume of Consul's image", 'chown 100 $at', 'agent', 1000, 1000],
  ['our own data', 'data 1000 raft/CURRENT', 'agent', 1000, 1000],
  ['our own data with a file of root', 'data 1000 raft/CURRENT; touch $at/backup', 'snapshot inspect', 1000, 1000],
  ['our own data of another user', 'data 7 raft/CURRENT', 'agent', 1000, 1000],
  ["Consul's client with a new CONSUL_UID", 'data 100; export CONSUL_UID=7', 'agent', 7, 7],
  ["Consul's server", 'data 100 raft/raft.db', 'agent', 100, 100],
  ["Consul's server with a configured ID", 'data 100 raft/raft.db; rm $at/node-id', 'agent', 100, 100],
  ["Consul's server, called by that name", 'data 100 raft/raft.db', 'consul agent', 100, 100],
  ["Consul's server of another user", 'data 7 raft/wal', 'agent', 7, 7],
  ["Consul's client of another user, for a command", 'data 7', 'validate', 7, 7],
  ["Consul's data in a folder of root", 'data 100; chown 0 $at', 'agent', 100, 100],
  ["Consul's data in a subfolder", 'at=$at/dc1/node; data 100', 'agent', 100, 100],
  ["Consul's data in /consul", 'at=/consul; data 100', 'agent -data-dir /consul', 100, 100],
  ["a new folder within Consul's data", 'data 100 raft/wal', 'agent -data-dir=/consul/data/new', 100, 100],
  ["a host directory within Consul's data", 'data 100 raft/wal; at=$at/new; mkdir $at', 'agent -data-dir=$at', 100, 100],
  ["a copy of Consul's data in a folder of ours", '(at=$at/old; data 100); chmod 755 $at', 'agent', 100, 100],
  ['a readable configuration', 'config 0; chmod 755 $at', 'agent', 1000, 0],
  ['a closed configuration of root', 'config 0', 'agent', 1000, 1000],
]

// prettier-ignore
const snapshots: readonly [file: string, command: string, user: number][] = [
  ['backup.snap', 'agent -data-dir=$at/new', 100],
  ...ifFull<[string, string, number][]>(['backups/a.snap', 'agent -data-dir=/consul/new', 1000], ['backup.snap', 'snapshot inspect', 100]),
]

export function testOwners(image: () => string): void {
  const run = (script: readonly string[]): Promise<string> =>
    output(['docker', 'run', '--rm', '--network=none', image(), 'sh', '-ec', script.join('\n')])

  test.each(snapshots)(
    "root's %s in Consul's volume is readable for %s, and nothing else is taken",
    async (file, command, user) => {
      const script = [
        prelude,
        'data 100 raft/raft.db; chmod 600 $at/node-id',
        `(umask 077; mkdir -p $(dirname $at/${file}); echo saved >$at/${file}; touch /outside; ln -s /outside $at/link)`,
        `echo "cat $at/${file}" >>/tmp/bin/proconsul`,
        `container-entrypoint ${command}`,
        'stat -c %u $at $at/node-id $at/raft/raft.db /outside | xargs',
      ]
      expect(await run(script)).toBe(`${user}\nsaved\n100 100 100 0\n`)
    },
  )

  test.each([...cases, ...ifFull(...variants)])(
    'over %s, the user and the owner of the files are right',
    async (_, setUp, command, user, owner) => {
      const script = [
        prelude,
        setUp,
        `container-entrypoint ${command}`,
        'find $at | xargs stat -c %u | sort -u',
      ]
      expect(await run(script)).toBe(`${user}\n${owner}\n`)
    },
  )
}
