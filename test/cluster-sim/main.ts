/** The command `npm run simulate`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { testBusyServers, testLargePools, testNamespace } from '../support/test-namespace.ts'
import { busyServers } from './busy-servers.ts'
import { buildBundles } from './host/bundle.ts'
import { lastRelease } from './host/world.ts'
import { largePools } from './large-pools.ts'
import { mutations } from './mutations.ts'
import { operations } from './operations/operations.ts'
import { inNamespace, type Plan } from './plan.ts'
import { Comparison } from './scores/comparison.ts'
import type { Outcome } from './search/attempt.ts'
import { loadPlan, savePlan } from './search/plan-file.ts'
import { Search } from './search/search.ts'
import { distribute, plansWithin } from './search/seeds.ts'
import { select, shrink, type Selection } from './search/shrink.ts'
import { commandFor, storyOf } from './search/story.ts'
import { Worker } from './search/workers.ts'
import { plainSettings, type Settings } from './settings.ts'

const usage = `Simulates whole clusters, and checks their promises.

Search:  npm run simulate -- --minutes=10
  --minutes=N      stop after that time; by default 2, unless --runs is given
  --from=N         the first seed; by default a random one
  --runs=N         stop after so many runs
  --workers=N      processes; by default one for each processor
  --keep-going     print the story of every unexpected failure, and shrink none
  --with=A,B       only seeds that have one of these operations
  --pairs          list the pairs of operations that have not met

Replay:  npm run simulate -- --seed=N
  --keep=2,5       only these steps
  --plain=A,B      these settings have their plain values
  --plan=FILE      a saved plan; --seed then changes only its timing
  --shrink         look for the shortest run that fails in the same way
  --save=FILE      save the plan
  --log            print the logs of all agents too

Both:
  --compare        score each plan on ${lastRelease} and on the current code, and print the plans that got worse
  --receipts=N     servers remember only so many writes, whatever the seed has drawn
  --mutation=NAME  plant a bug of test/cluster-sim/mutations.ts

With TEST_NAMESPACE=dev in the environment, all agents have that default_namespace.
With TEST_PEERING=1, the cluster of each seed is peered with another one, and with a namespace.
With TEST_BUSY_SERVERS=1, servers confirm idle caches as rarely as they do for thousands of hosts.
With TEST_LARGE_POOLS=1, agents join as they do in pools of thousands.`

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const
const options = {
  minutes: text,
  from: text,
  runs: text,
  workers: text,
  'keep-going': flag,
  with: text,
  pairs: flag,
  seed: text,
  keep: text,
  plain: text,
  plan: text,
  shrink: flag,
  save: text,
  log: flag,
  compare: flag,
  receipts: text,
  mutation: text,
  help: flag,
}

function refuse(problem: string): never {
  console.error(`${problem}\nFor all flags, run: npm run simulate -- --help`)
  process.exit(2)
}

function parse() {
  try {
    return parseArgs({ options }).values
  } catch (error) {
    return refuse((error as Error).message)
  }
}

const values = parse()

function numberOf(
  name: 'minutes' | 'from' | 'runs' | 'workers' | 'seed' | 'receipts',
  fallback: number,
): number {
  const number = Number(values[name] ?? fallback)
  const isValid = number > 0 && (name === 'minutes' || values[name] === undefined || Number.isInteger(number))
  return isValid
    ? number
    : refuse(
        `--${name}=${values[name]} is not valid; give a ${name === 'minutes' ? '' : 'whole '}number above 0`,
      )
}

function oneOf<Name extends string>(
  flagName: string,
  name: string,
  table: Readonly<Record<Name, unknown>>,
): Name {
  return Object.hasOwn(table, name)
    ? (name as Name)
    : refuse(`--${flagName}=${name} is not valid; give one of ${Object.keys(table).join(', ')}`)
}

function selection(): Selection {
  if (!/^\d+(,\d+)*$/.test(values.keep ?? '0'))
    refuse(`--keep=${values.keep} is not valid; give numbers of steps, such as 2,5`)
  const plain =
    values.plain?.split(',').map((name) => oneOf<keyof Settings>('plain', name, plainSettings)) ?? []
  return { seed: numberOf('seed', 1), receipts, keep: values.keep?.split(',').map(Number), plain }
}

function savedPlan(file: string): Plan {
  try {
    const plan = inNamespace(loadPlan(file), testNamespace)
    const settings = { ...plan.settings, writeReceipts: receipts ?? plan.settings.writeReceipts }
    return { ...plan, settings, seed: numberOf('seed', plan.seed) }
  } catch (error) {
    return refuse(
      `--plan=${file} is no plan (${(error as Error).message}); give a file that --save has written`,
    )
  }
}

if (values.help) {
  console.log(usage)
  process.exit(0)
}
const searchFlags = ['minutes', 'from', 'runs', 'keep-going', 'with', 'pairs'] as const
for (const [name, others] of [
  ['compare', ['shrink', 'save', 'pairs']],
  ['plan', ['shrink', 'keep', 'plain', ...searchFlags]],
  ['seed', searchFlags],
] as const) {
  const other = values[name] && others.find((each) => values[each])
  if (other) refuse(`--${other} does not work with --${name}; leave out one of them`)
}
if (values.log && !values.plan && !values.seed) refuse('--log needs --seed or --plan')
for (const name of ['keep', 'plain', 'shrink'] as const)
  if (values[name] && values.seed === undefined) refuse(`--${name} needs --seed`)
const receipts = values.receipts === undefined ? undefined : numberOf('receipts', 0)
if (receipts === 1) refuse('--receipts=1 is not valid; give at least 2')
const edit =
  values.mutation === undefined ? undefined : mutations[oneOf('mutation', values.mutation, mutations)]
const replayed = values.plan
  ? savedPlan(values.plan)
  : values.seed !== undefined
    ? select(selection())
    : undefined
const bounds = {
  firstSeed: numberOf('from', 1 + (Date.now() % 1_000_000_000)),
  runs: numberOf('runs', Infinity),
  minutes: numberOf('minutes', values.runs ? Infinity : 2),
  receipts,
  keepsGoing: values['keep-going'],
  operations: values.with?.split(',').map((name) => oneOf('with', name, operations)),
}
const workers = Array.from({ length: numberOf('workers', availableParallelism()) }, () => new Worker())
const [worker] = workers as [Worker]
const folder = mkdtempSync(join(tmpdir(), 'proconsul-simulate-'))
process.on('exit', () => {
  for (const each of workers) void each.stop()
  rmSync(folder, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130))

const needsOldRelease = values.compare || replayed?.settings.oldRelease !== 'none'
const hasBusyServers = replayed?.settings.hasBusyServers ?? testBusyServers
const hasLargePools = replayed?.settings.hasLargePools ?? testLargePools
const bundles = await buildBundles(folder, {
  releases: needsOldRelease ? ['current', lastRelease] : ['current'],
  edit: [
    ...(hasBusyServers ? [busyServers] : []),
    ...(hasLargePools ? largePools : []),
    ...(edit ? [edit] : []),
  ],
})
try {
  process.exit((await (values.compare ? compare() : replayed ? replay(replayed) : search())) ? 0 : 1)
} catch (error) {
  console.error(`The simulator has failed with ${(error as Error).message}`)
  process.exit(2)
}

/** Resolves with whether nothing unexpected has failed. */
async function search(): Promise<boolean> {
  console.log(`Searching from seed ${bounds.firstSeed} …`)
  const running = new Search(bundles, bounds)
  await running.run(workers, (outcome) => {
    const { plan, violation } = outcome
    console.log(
      `After ${Math.round(running.elapsedMs / 1_000)} s, seed ${plan.seed} breaks "${violation?.promise}".`,
    )
    if (bounds.keepsGoing) console.log(`${storyOf(outcome)}\n`)
  })
  console.log(`${running.coverage.describe(values.pairs)}\n${running.summary()}`)
  const [first] = running.unexpected
  if (first && !bounds.keepsGoing) await explain(first)
  return !first
}

/** Resolves with whether nothing got worse. */
async function compare(): Promise<boolean> {
  if (!replayed) console.log(`Comparing with ${lastRelease} from seed ${bounds.firstSeed} …`)
  const comparison = new Comparison(bundles, lastRelease, values.log)
  await distribute(replayed ? [replayed].values() : plansWithin(bounds), workers, async (plan, own) => {
    const result = await comparison.add(plan, own)
    if (result.isWorse || replayed) await write(`${comparison.describe(result)}\n`)
  })
  if (!replayed) await write(comparison.summary())
  return !comparison.isWorse
}

async function replay(plan: Plan): Promise<boolean> {
  const outcome = await worker.attempt({ plan, bundles, keepsLog: values.log })
  if (values.log) process.stdout.write(`${outcome.log.join('\n')}\n`)
  if (!values.shrink) await print(outcome)
  else if (outcome.violation || outcome.expected.length > 0) await explain(outcome)
  else console.log(`Seed ${plan.seed} keeps every promise, so there is nothing to shrink or save.`)
  return !outcome.violation
}

async function explain(failure: Outcome): Promise<void> {
  console.log(`\nShrinking seed ${failure.plan.seed} …`)
  const kindOf = (outcome: Outcome): string | undefined => outcome.violation?.promise ?? outcome.expected[0]
  const fails = async (plan: Plan): Promise<boolean> =>
    kindOf(await worker.attempt({ plan, bundles })) === kindOf(failure)
  const shortest = await shrink(failure.plan.seed, failure.violation?.atMs ?? Infinity, fails, receipts)
  await print(await worker.attempt({ plan: select(shortest), bundles }))
  console.log(
    `Replay it with: ${commandFor(shortest)}${values.mutation ? ` --mutation=${values.mutation}` : ''}`,
  )
}

async function print(outcome: Outcome): Promise<void> {
  if (values.save) savePlan(values.save, outcome.plan)
  await write(`${storyOf(outcome)}\nHash: ${outcome.hash}`)
}

/** A pipe must have taken all of it before the process exits. */
async function write(lines: string): Promise<void> {
  await new Promise((written) => process.stdout.write(`${lines}\n`, written))
}
