import type { ServerId } from '../../../src/raft/core/types.ts'
import { describeEntry, describeMembers } from './describe.ts'
import { World } from './world.ts'

/**
 * Runs the commands of a transcript and writes the resulting events below each group of commands:
 *
 *     # comment
 *     servers a b c
 *     timeout a
 *     deliver
 *     ----
 *     events
 *
 * An empty line ends a group. A correct transcript is returned unchanged.
 */
export function replay(script: string): string {
  const stage: Stage = { world: new World('a b c'), token: 0 }
  return script
    .trimEnd()
    .split(/\n\n+/)
    .map((group) => replayGroup(stage, group))
    .join('\n\n')
    .concat('\n')
}

interface Stage {
  world: World
  token: number
}

function replayGroup(stage: Stage, group: string): string {
  const [commands = ''] = group.split('\n----')
  const lines = commands.split('\n').filter((line) => !line.startsWith('#'))
  if (lines.length === 0) return commands
  const events: string[] = []
  for (const line of lines) {
    const [name = '', ...words] = line.split(' ')
    const command = commandsByName[name]
    if (command === undefined) throw new Error(`unknown transcript command "${name}"`)
    events.push(...(command(stage, words) ?? []))
    events.push(...stage.world.events.splice(0))
  }
  return [commands, '----', ...events].join('\n')
}

type Command = (stage: Stage, words: string[]) => readonly string[] | void

const commandsByName: Readonly<Record<string, Command>> = {
  /** `servers a b (c)`, optionally with settings: `servers a b c appendEntriesMax=1` */
  servers: (stage, words) => {
    const ids = words.filter((word) => !word.includes('='))
    const settings = words.filter((word) => word.includes('=')).map((word) => word.split('='))
    const overrides = Object.fromEntries(settings.map(([name, value]) => [name, Number(value)]))
    stage.world = new World(ids.join(' '), overrides)
  },
  'new-server': ({ world }, [id = '']) => world.add(id),
  timeout: ({ world }, [id = '']) => world.timeout(id),
  /** `pass a 75`: lets 75 ms pass on one server. */
  pass: ({ world }, [id = '', ms]) => world.pass(id, Number(ms)),
  stall: ({ world }, [id = '', ms]) => world.stall(id, Number(ms)),
  deliver: ({ world }, [except, ...ids]) => world.deliver(except === 'except' ? ids : []),
  until: ({ world }, words) => world.deliverUntil(words.join(' ')),
  /** Delivers all messages except appends to this server, which are lost, and reports only their effects. */
  starve: ({ world }, [id = '']) => {
    world.deliverWithoutAppendsTo(id)
    return world.events.splice(0).filter((line) => !line.startsWith('  '))
  },
  drop: ({ world }) => world.drop(),
  /** Delivers all messages and reports only their effects. */
  settle: ({ world }) => {
    world.deliver()
    return world.events.splice(0).filter((line) => !line.startsWith('  '))
  },
  propose: ({ world }, [id = '', ...texts]) => texts.flatMap((text) => refusal(world.propose(id, text))),
  configure: ({ world }, [id = '', ...servers]) => refusal(world.reconfigure(id, servers.join(' '))),
  /** `transfer a b`, or `transfer a` to the most up-to-date voter. */
  transfer: ({ world }, [id = '', to]) => (world.transfer(id, to) ? [] : ['refused: no such voter']),
  read: (stage, [id = '']) => stage.world.read(id, (stage.token += 1)),
  /** `split a b | c` */
  split: ({ world }, words) =>
    world.split(
      ...words
        .join(' ')
        .split(' | ')
        .map((group) => group.split(' ')),
    ),
  heal: ({ world }) => world.split(),
  disconnect: ({ world }, [id = '', ...others]) => world.disconnect(id, ...others),
  'slow-disk': ({ world }, [id = '']) => world.slowDisk(id),
  'finish-write': ({ world }, [id = '']) => world.finishWrite(id),
  /** `compact a 2`: takes a snapshot of the committed entries and keeps the last two of them in the log. */
  compact: ({ world }, [id = '', trailing = 0]) => world.compact(id, Number(trailing)),
  /** From now on snapshots arrive only with `finish-snapshot`. */
  'slow-snapshots': ({ world }) => {
    world.slowSnapshots = true
  },
  /** `finish-snapshot unanswered`: the snapshot is installed, but the answer is lost. */
  'finish-snapshot': ({ world }, [unanswered]) => world.finishSnapshot(unanswered === undefined),
  crash: ({ world }, [id = '']) => world.crash(id),
  restart: ({ world }, [id = '']) => world.restart(id),
  /** `freshness b`: when b last knew the commit index of the cluster, by its own clock. */
  freshness: ({ world }, [id = '']) => [describeFreshness(world, id)],
  members: ({ world }, [id = '']) => [describeMembers(world.core(id).status().configuration)],
  logs: ({ world }) => [...world.hosts.keys()].map((id) => describeLog(world, id)),
}

function refusal(outcome: ReturnType<World['propose']>): readonly string[] {
  return outcome.ok ? [] : [`refused: ${outcome.why}`]
}

function describeFreshness(world: World, id: ServerId): string {
  const { commit, freshness } = world.core(id).status()
  if (!freshness) return `${id} does not know the commit index of the cluster`
  const agoMs = (world.hosts.get(id)?.nowMs ?? 0) - freshness.atMs
  return `${id} has ${commit} of the ${freshness.commit} entries that were committed ${agoMs} ms ago`
}

function describeLog(world: World, id: ServerId): string {
  const { commit, role, term } = world.core(id).status()
  const entries = world.log(id).map(describeEntry).join(', ') || 'nothing'
  return `${id} (${role}, term ${term}, commit ${commit}) has ${entries}`
}
