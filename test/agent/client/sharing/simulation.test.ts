/** Random programs, writes and faults, with a network that delays and reorders. Every answer must keep every rule. */
import { expect, test } from 'vitest'
import { renewMs } from '../../../../src/agent/client/sharing/watch.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import { waits, World, type Program } from './world.ts'

const stepMs = 50
const delayMsMax = 3 * stepMs
/** A question under way, the next one, and one more if a body was replaced in between. */
const tripsMs = 3 * 2 * delayMsMax + stepMs

interface Asked {
  readonly program: Program
  readonly index: number
  readonly waitMs: number
  /** The state of the server when the program arrived. */
  readonly version: number
  readonly wasRevoked: boolean
}

interface Run {
  readonly world: World
  readonly asked: readonly Asked[]
  /** By index. */
  readonly writtenAtMs: ReadonlyMap<number, number>
  readonly restoredAtMs: readonly number[]
}

async function simulate(seed: number): Promise<Run> {
  const random = seededRandom(seed)
  const world = new World(seed)
  world.delayMs = () => random.below(4) * stepMs
  const run = {
    world,
    asked: [] as Asked[],
    writtenAtMs: new Map<number, number>(),
    restoredAtMs: [] as number[],
  }
  const arrive = (): void => {
    const token = ['a', 'a', 'b'][random.below(3)] as string
    const index = [0, world.index - 1, world.index, world.index][random.below(4)] as number
    const wait = [0, 100, 1_000, 7_000, 30_000, 90_000][random.below(6)] as number
    const waitMs = Math.min(wait || waits.defaultWaitMs, waits.waitMsMax)
    const program = world.ask(`/v1/kv/a?index=${index}&wait=${wait}ms`, token)
    run.asked.push({ program, index, waitMs, version: world.version, wasRevoked: world.revoked.has(token) })
  }
  const writeEvery = [3, 30, 400][seed % 3] as number
  for (let step = 0; step < 600; step++) {
    if (random.below(4) === 0) for (let count = random.below(4); count >= 0; count--) arrive()
    if (random.below(writeEvery) === 0) {
      world.write()
      run.writtenAtMs.set(world.index, world.clock.nowMs())
    }
    if (random.below(300) === 0) {
      world.restore()
      run.restoredAtMs.push(world.clock.nowMs())
    }
    if (random.below(200) === 0) world.loseLeader()
    if (random.below(600) === 0) world.revoked.add('b')
    if (random.below(10) === 0) run.asked.at(-1 - random.below(20))?.program.cancellation.cancel()
    await world.pass(stepMs, stepMs)
  }
  await world.pass(waits.waitMsMax * 1.1, stepMs)
  return run
}

/** The rules that this answer breaks. */
function brokenRules({ world, writtenAtMs, restoredAtMs }: Run, asked: Asked): readonly string[] {
  const { program, index, waitMs, version, wasRevoked } = asked
  const { reply, arrivedAtMs, answeredAtMs = Infinity } = program
  if (!reply) return ['every program gets an answer']
  if (reply.status === 499)
    return program.cancellation.cancelled ? [] : ['only its own disconnect ends a read']
  const isData = reply.status === 200
  const shown = Number(reply.headers['Version'])
  const tookMs = answeredAtMs - arrivedAtMs
  const newsAtMs = index === 0 ? 0 : (writtenAtMs.get(index + 1) ?? Infinity)
  const isNews = Number(reply.headers['X-Consul-Index']) > index
  const sawRestore = restoredAtMs.some((atMs) => atMs >= arrivedAtMs - tripsMs && atMs <= answeredAtMs)
  const rules = {
    'the question was sent after the program arrived':
      Number(reply.headers['Question']) >= program.sentBefore,
    'the data is not older than the request': !isData || shown >= version,
    'the body is that of this token and version':
      !isData || reply.body.equals(world.bodyFor(program.token, shown)),
    'a revoked token gets no data': !wasRevoked || !isData,
    'a revoked token is told soon': !wasRevoked || tookMs <= renewMs + tripsMs,
    'a wait without news is not cut short': !isData || isNews || sawRestore || tookMs >= waitMs,
    'a wait ends in time': tookMs <= (waitMs * 17) / 16 + tripsMs,
    'news end a wait at once': answeredAtMs <= Math.max(newsAtMs, arrivedAtMs) + tripsMs,
  }
  return Object.entries(rules).flatMap(([rule, holds]) => (holds ? [] : [rule]))
}

test.each(Array.from({ length: 30 }, (_, seed) => seed))(
  'shared reads keep every rule: seed %i',
  async (seed) => {
    const run = await simulate(seed)
    const { world, asked } = run
    const broken = asked.flatMap((each) =>
      brokenRules(run, each).map((rule) => `${rule}: arrived at ${each.program.arrivedAtMs} ms`),
    )
    expect(broken).toEqual([])
    expect(world.questions.length).toBeLessThan(asked.length * 1.2)
    expect({ timers: world.clock.pending, waiting: world.waiting }).toEqual({ timers: 0, waiting: 0 })
  },
)
