/** Carries out a plan in the mesh, and compares real calls and the verdicts of `explain` with the model. */
import { buffer } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '../../support/eventually.ts'
import { Dice } from '../run/dice.ts'
import { json, open, send } from '../run/http.ts'
import type { Difference, Outcome, Step } from '../run/topic.ts'
import { admits, endingsOf, verdictsOf, type Call, type Ending } from '../spec/calls.ts'
import { applyToMesh, callers, destinations, methods, type Mesh, type MeshOperation } from '../spec/mesh.ts'
import { firstMesh, isFollowed, removals, type MeshPlan } from './plan.ts'
import { doorRegistration, pathOf, requestOf } from './requests.ts'
import type { MeshSite } from './site.ts'

const nameOf = ({ caller, destination, method, isDetour }: Call): string =>
  `${caller} → ${destination}/${isDetour ? '../' : ''}${method}`
const textOf = (endings: Iterable<string>): string => `{${[...new Set(endings)].toSorted().join(', ')}}`

export async function run(site: MeshSite, plan: MeshPlan, timeoutMs: number): Promise<Outcome> {
  const body = { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: plan.protocol } }
  await json(site.agents.s.host, 'PUT /v1/config', { body })
  const { host } = site.agents.a
  await json(host, 'PUT /v1/agent/service/register', { body: doorRegistration(host, plan.gateway) })
  return new Run(site, plan, timeoutMs).toEnd()
}

/** A gRPC library calls only services of gRPC, and a gRPC server takes no call of the built-in proxy. */
export function callsOf({ protocol, reader }: MeshPlan): Call[] {
  return callers
    .flatMap((caller) =>
      destinations.flatMap((destination) => methods.map((method) => ({ caller, destination, method }))),
    )
    .filter(({ caller, destination }) =>
      protocol === 'grpc' ? caller !== 'batch' || destination !== 'cart' : caller !== 'app',
    )
    .filter(({ method }) => protocol !== 'tcp' || method === 'Name')
    .flatMap((call) =>
      call.caller === 'door' && protocol !== 'tcp' ? [call, { ...call, isDetour: true }] : [call],
    )
    .filter((call) => reader === undefined || reader === nameOf(call))
}

class Run {
  readonly #site: MeshSite
  readonly #plan: MeshPlan
  readonly #timeoutMs: number
  readonly #dice: Dice
  /** A call leaves after its first difference, and the run goes on with the others. */
  readonly #calls: Set<Call>
  /** The latest first. */
  readonly #past: { readonly mesh: Mesh; readonly sinceMs: number }[]
  readonly #differences: Difference[] = []
  /** The mesh in which calls were last compared. */
  #compared: Mesh | undefined
  #snapshot: Buffer | undefined
  #steps = 0
  #answers = 0

  constructor(site: MeshSite, plan: MeshPlan, timeoutMs: number) {
    this.#site = site
    this.#plan = plan
    this.#timeoutMs = timeoutMs
    this.#dice = new Dice(plan.seed)
    this.#calls = new Set(callsOf(plan))
    this.#past = [{ mesh: firstMesh(plan), sinceMs: -Infinity }]
  }

  get #mesh(): Mesh {
    return this.#past[0]?.mesh as Mesh
  }

  async toEnd(): Promise<Outcome> {
    const removeAll = () => removals(this.#mesh).map((operation) => ({ operation }))
    const isComplete = (await this.#takeAll(this.#plan.steps)) && (await this.#takeAll(removeAll()))
    return { steps: this.#steps, answers: this.#answers, differences: this.#differences, isComplete }
  }

  /** False if the cluster took an operation otherwise than the model: after that, no call can be judged. */
  async #takeAll(steps: readonly Step<MeshOperation>[]): Promise<boolean> {
    for (const { operation, isQuiet } of steps) {
      // What proxies and caches keep is only certain if they were current before.
      if (operation.type === 'stop-servers' || operation.type === 'seal')
        await this.#compare([...this.#calls])
      this.#steps++
      const expected = applyToMesh(this.#mesh, operation)
      if (expected) this.#past.unshift({ mesh: expected, sinceMs: performance.now() })
      const refusal = await this.#perform(operation)
      if (expected && refusal) return this.#differs('operation', `${operation.type} is refused: ${refusal}`)
      if (!expected && !refusal)
        return this.#differs('operation', `${operation.type} must be refused, but is accepted`)
      if (isQuiet) await this.#compare(this.#changedAndSome())
    }
    await this.#compare([...this.#calls])
    return true
  }

  /** Resolves with the refusal, if the cluster refuses it. */
  async #perform(operation: MeshOperation): Promise<string | undefined> {
    const { host } = this.#site.agents.b
    const request =
      operation.type === 'sign-with'
        ? await this.#site.signingWith(operation.provider)
        : requestOf(operation, this.#plan.protocol, host, this.#plan.gateway)
    if (!request) return this.#inflict(operation).then(() => undefined)
    // The catalog gets an instance a little after its agent.
    if (operation.type === 'override' && operation.parts)
      await eventually('the instance is in the catalog', async () =>
        (await send(host, 'GET /v1/catalog/node/b')).text.includes(`"${operation.id}"`),
      )
    const { status, text } = await send(host, request.line, { body: request.body })
    return status === 200 ? undefined : `${status} ${text.trim()}`
  }

  async #inflict(fault: MeshOperation): Promise<unknown> {
    const { agents } = this.#site
    if (fault.type === 'restart-envoy') return this.#site.restartEnvoy(fault.name)
    if (fault.type === 'seal' || fault.type === 'unseal') return (await this.#site.vault())[fault.type]()
    if (fault.type === 'stop-servers') return agents.s.kill()
    if (fault.type === 'save')
      return (this.#snapshot = await buffer(await open(agents.s.host, 'GET /v1/snapshot')))
    if (fault.type === 'restore') await json(agents.s.host, 'PUT /v1/snapshot', { body: this.#snapshot })
    if (fault.type === 'start-servers') await agents.s.start()
    if (fault.type === 'restart-agent') {
      await agents[fault.node].kill()
      await agents[fault.node].start()
    }
    return this.#site.ready()
  }

  /** Calls cost handshakes, so a step makes some of those whose endings have changed, all such detours, and a few others. */
  #changedAndSome(): Call[] {
    const expected = (mesh: Mesh | undefined, call: Call): string =>
      JSON.stringify(mesh && endingsOf(mesh, call))
    const all = [...this.#calls]
    const changed = all.filter((call) => expected(this.#compared, call) !== expected(this.#mesh, call))
    const detours = changed.filter(({ isDetour }) => isDetour)
    const direct = changed.filter(({ isDetour }) => !isDetour)
    return [...new Set([...detours, ...this.#dice.some(direct, 8), ...this.#dice.some(all, 3)])]
  }

  async #compare(calls: readonly Call[]): Promise<void> {
    const untilMs = performance.now() + this.#timeoutMs
    const pending = [...calls]
    const work = async (): Promise<void> => {
      for (let call; (call = pending.pop());) {
        const difference = await this.#lastingDifference(call, untilMs)
        if (difference && this.#calls.delete(call)) this.#differs(nameOf(call), difference)
      }
    }
    await Promise.all([work(), work(), work()])
    this.#compared = this.#mesh
  }

  async #lastingDifference(call: Call, untilMs: number): Promise<string | undefined> {
    const { certain, possible } = endingsOf(this.#mesh, call)
    const seen = new Set<Ending>()
    for (let waitMs = 10, tries = 1; ; waitMs = Math.min(2 * waitMs, 500), tries++) {
      const endings = await this.#site.call(call, this.#plan.protocol, 6)
      this.#answers++
      const intruded = endings.find((each) => this.#hasLongDenied(call, each))
      if (intruded) return `reaches ${intruded} against a lasting deny`
      for (const each of endings) seen.add(each)
      const isWrong = endings.some((each) => !possible.includes(each))
      const difference =
        isWrong || certain.some((each) => !seen.has(each))
          ? `ends at ${textOf(seen)} instead of ${textOf(certain)}`
          : await this.#differenceOfExplain(call, seen)
      if (!difference || (performance.now() > untilMs && tries >= 10)) return difference
      if (isWrong || seen.size >= certain.length) seen.clear()
      await pause(waitMs)
    }
  }

  /** Whether the proxy of this instance has had a third of the patience to learn the deny. */
  #hasLongDenied(call: Call, ending: Ending): boolean {
    const oldestMs = performance.now() - this.#timeoutMs / 3
    const count = this.#past.findIndex(({ sinceMs }) => sinceMs < oldestMs) + 1
    return (
      ending !== 'failed' &&
      this.#past.slice(0, count).every(({ mesh }) => isFollowed(mesh, ending) && !admits(mesh, call, ending))
    )
  }

  /** Asks the agents of both ends. */
  async #differenceOfExplain(call: Call, seen: ReadonlySet<Ending>): Promise<string | undefined> {
    const request = this.#plan.protocol === 'tcp' ? '' : `&method=POST&path=${pathOf(call.method)}`
    const line = `GET /v1/agent/connect/explain?source=${call.caller}&destination=${call.destination}${request}`
    for (const { host, name } of [this.#site.agents.a, this.#site.agents.b]) {
      const { status, text } = await send(host, line)
      // Releases before 0.5.0 lack the endpoint.
      if (status === 404) return undefined
      if (status !== 200) return `is not explained at ${name}: ${status} ${text}`
      this.#answers++
      const { Verdict, Findings } = JSON.parse(text) as {
        Verdict: string
        Findings: { Status: string; Message: string }[]
      }
      const doubts = Findings.flatMap(({ Status, Message }) => (Status === 'unknown' ? Message : []))
      if (verdictsOf(this.#mesh, call, [...seen], doubts).includes(Verdict)) continue
      const reasons = Findings.map(({ Status, Message }) => `\n      ${Status}: ${Message}`)
      return `ends at ${textOf(seen)}, but explain says "${Verdict}" at ${name}${reasons.join('')}`
    }
    return undefined
  }

  #differs(subject: string, text: string): false {
    this.#differences.push({ step: this.#steps, subject, text })
    return false
  }
}
