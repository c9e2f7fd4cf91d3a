/** Carries out a plan with a run of the registry for each namespace. It ends at the first difference. */
import { setMaxListeners } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { Backends } from '../registry/backends.ts'
import { Names } from '../registry/names.ts'
import { Run, type Perform } from '../registry/run.ts'
import type { Site } from '../registry/site.ts'
import { User } from '../registry/user.ts'
import { createNamespace } from '../run/namespace.ts'
import type { Difference, Outcome } from '../run/topic.ts'
import { emptyWorld, type World } from '../spec/world.ts'
import { Decoys } from './decoys.ts'
import { deleteNamespace, downgradeAndReturn, wipe } from './losses.ts'
import { Namesakes } from './namesakes.ts'
import { affectedBy, pair, type Namespace, type Operation, type Plan, type Step } from './plan.ts'

interface Tenant {
  readonly name: Namespace
  readonly site: Site
  readonly backends: Backends
  readonly user: User
  readonly model: Run
}

/** Nothing needs to be stopped, because the simulation ends with the run. */
export async function run(site: Site, plan: Plan, prefix: string, timeoutMs: number): Promise<Outcome> {
  const namesakes = new Namesakes(new Names(site, prefix))
  await namesakes.start()
  const decoys = new Decoys(new Names(site, prefix))
  await decoys.plant()
  const tenants: Tenant[] = []
  const readers = new AbortController()
  const { signal } = readers
  setMaxListeners(0, signal)
  for (const [at, name] of pair.entries()) {
    await createNamespace(site.address('s1'), name)
    const names = new Names(site, prefix, name)
    const backends = new Backends(names, 9_998 + at)
    await backends.start()
    const user = new User({ names, backends, window: plan.window, fragile: 'a' })
    await user.prepare(emptyWorld())
    // Both have the same readers, so that equal requests meet in every cache.
    const model = new Run({ plan, names, user, timeoutMs, readerStride: 3 }, signal)
    tenants.push({ name, site, backends, user, model })
  }

  let [steps, hasServers] = [0, true]
  let differences: Difference[] = []
  const found = (subject: string, text: string | false | undefined): Difference[] =>
    text ? [{ step: steps, subject, text }] : []
  for (const step of plan.steps) {
    const { type, in: namespace } = step.operation
    if (type === 'stop-servers' || type === 'start-servers') hasServers = type === 'start-servers'
    if (!namespace) decoys.pause()
    const agrees = await take(tenants, step)
    if (++steps === plan.steps.length && agrees) for (const { model } of tenants) await model.quiet()
    differences = [
      ...tenants.flatMap(differencesOf),
      ...found('decoys', hasServers && (await decoys.fault())),
      ...found('namesakes', hasServers && agrees && (await namesakes.follow(step))),
    ]
    if (differences.length > 0) break
  }
  readers.abort()
  decoys.pause()
  if (hasServers && differences.length === 0) differences = found('namesakes', await namesakes.retireHosts())
  const answers = tenants.reduce((sum, { model }) => sum + model.outcome.answers, 0)
  return { steps, answers, differences, isComplete: differences.length === 0 }
}

const differencesOf = ({ name, model }: Tenant): Difference[] =>
  model.outcome.differences.map((each) => ({ ...each, text: `in ${name} ${each.text}` }))

/** The first tenant that a step affects performs it for all. */
async function take(tenants: readonly Tenant[], step: Step): Promise<boolean> {
  const affected = tenants.filter(({ name }) => affectedBy(step).includes(name))
  if (step.operation.type === 'stop-servers') {
    // A cache keeps a missing name from its second use, and all reads so far may have fallen into one second, which is one use.
    for (const { model } of affected) await model.quiet()
    await pause(1_000)
  }
  for (const { model } of affected) if (!(await model.prepareFor(step))) return false
  let performed: ReturnType<Perform> | undefined
  const results = await Promise.all(
    affected.map((tenant) =>
      tenant.model.take(step, (operation, before, after) => {
        if (operation.type === 'restore') tenant.backends.follow(after)
        return (performed ??= perform(tenant, operation, before, after).catch(String))
      }),
    ),
  )
  for (const tenant of tenants) if (!affected.includes(tenant)) await tenant.model.standBy()
  return results.every(Boolean)
}

async function perform(
  { name, site, user }: Tenant,
  operation: Operation,
  before: World,
  after: World,
): ReturnType<Perform> {
  if (operation.revives) await deleteNamespace(site, operation.revives, true)
  if (operation.type === 'wipe-client') await wipe(site, operation.node)
  else if (operation.type === 'downgrade-client') await downgradeAndReturn(site, operation.node)
  else if (operation.type === 'recreate') {
    await deleteNamespace(site, name, operation.isNoticed)
    await createNamespace(site.address('s3'), name)
    await user.createQueries()
  } else return user.perform(operation, before, after)
  return undefined
}
