import type { Refusal } from '../../../../../src/agent/local/sync/core/types.ts'
import type { CheckStatus } from '../../../../../src/state/records.ts'
import { aCheck, aService } from '../../builders.ts'
import { World } from './world.ts'

/**
 * Runs the commands of a transcript and writes the resulting effects below each group of commands:
 *
 *     # comment
 *     register web
 *     wait 0
 *     ----
 *     effects
 *
 * An empty line ends a group. A correct transcript is returned unchanged.
 */
export function replay(script: string): string {
  const world = new World()
  const groups = script.trimEnd().split(/\n\n+/)
  return `${groups.map((group) => replayGroup(world, group)).join('\n\n')}\n`
}

function replayGroup(world: World, group: string): string {
  const [commands = ''] = group.split('\n----')
  const lines = commands.split('\n').filter((line) => !line.startsWith('#'))
  for (const line of lines) execute(world, line)
  return lines.length === 0 ? commands : [commands, '----', ...world.lines.splice(0)].join('\n')
}

export function execute(world: World, line: string): void {
  const [name = '', ...words] = line.split(' ')
  const command = commandsByName[name]
  if (!command) throw new Error(`unknown transcript command "${name}"`)
  command(world, words)
}

const option = (words: readonly string[], name: string): string | undefined =>
  words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1)

const commandsByName: Readonly<Record<string, (world: World, words: string[]) => void>> = {
  /** `wait 5`: lets 5 s pass. Nothing is sent or answered at any other time. */
  wait: (world, [seconds]) => world.wait(Number(seconds) * 1_000),
  /** `skip 5`: the same without showing the effects. */
  skip(world, [seconds]) {
    const shown = world.lines.length
    world.wait(Number(seconds) * 1_000)
    world.lines.length = shown
  },
  agents: (world, [count]) => void (world.agents = Number(count)),
  'sync-soon': (world) => world.step({ kind: 'sync-soon' }),
  precaution: (world) => world.step({ kind: 'sync-soon', isPrecaution: true }),
  'tickets-bring-reads': (world) => void (world.hasTicketsWithReads = true),
  standing: (world, [standing]) => void (world.standing = standing as World['standing']),
  'sync-now': (world) => world.step({ kind: 'sync-now' }),
  /** `restart`, or `restart lost-data` */
  restart: (world, words) => world.restart({ hasLostData: words.includes('lost-data') }),
  /** As for a proxy whose defaults are not known yet. */
  'hold-back': (world, [id = '']) => void world.heldBack.add(id),
  status: (world) => world.status(),

  /** `register web check=alive token=secret tags=a override ports` */
  register(world, [id = '', ...words]) {
    const ports = [{ name: 'http', port: 80, isDefault: true }]
    const tags = option(words, 'tags')?.split(',') ?? []
    const more = { tags, enableTagOverride: words.includes('override') }
    const check = option(words, 'check')
    world.local.services.set(id, aService(id, { ...more, ...(words.includes('ports') && { ports }) }))
    if (check) world.local.checks.set(check, aCheck(check, { serviceId: id }))
    if (more.enableTagOverride) world.pendingTags.add(id)
    world.tokens.set(id, option(words, 'token') ?? '')
    world.step({ kind: 'changed' })
  },
  /** `deregister web`, or `deregister web crashed` with a cause. */
  deregister(world, [id = '', output]) {
    world.local.services.delete(id)
    const ending = output === undefined ? undefined : ({ cause: 'crashed', output } as const)
    world.step({ kind: 'removed', removal: { kind: 'service', id, ending } })
    for (const check of world.local.checks.values()) if (check.serviceId === id) world.removeCheck(check.id)
  },
  'deregister-check': (world, [id = '']) => world.removeCheck(id),
  result(world, [id = '', status]) {
    const check = world.local.checks.get(id) ?? aCheck(id)
    world.local.checks.set(id, { ...check, status: status as CheckStatus })
    world.step({ kind: 'changed' })
  },

  /** `refuse no-leader`, or only some requests: `refuse forbidden token=agent write`. Their text must have all words. */
  refuse: (world, [code, ...words]) => void world.refusals.push({ code: code as Refusal['code'], words }),
  'accept-all': (world) => void world.refusals.splice(0),
  /** The next write takes effect, but its answer is lost. */
  'lose-answer': (world) => void (world.losesAnswer = true),
  /** Requests stay in flight until `release`. */
  hold: (world) => void (world.isHolding = true),
  release: (world) => void (world.isHolding = false),
  /** `hide-services`, or only those with a prefix: `hide-services web` */
  'hide-services': (world, [prefix = '']) => void (world.hiddenPrefix = prefix),
  'catalog-loses': (world, [id = '']) => world.write({ kind: 'deregister-service', id }),
  /** `catalog-gets web tags=a` */
  'catalog-gets'(world, [id = '', ...words]) {
    const tags = option(words, 'tags')?.split(',') ?? []
    const service = { ...(world.catalog.services.get(id) ?? aService(id)), tags }
    world.write({ kind: 'register', service, checks: [] })
  },
  election: (world) => void (world.ticket += 1),
  'sync-requested': (world) => world.step({ kind: 'sync-requested' }),
  backup: (world) => void (world.backup = structuredClone(world.catalog)),
  restore(world) {
    world.catalog = structuredClone(world.backup)
    world.ticket++
  },
}
