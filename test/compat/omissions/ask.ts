/** Sends the cases of all subjects to an agent. */
import type { ApiResponse } from '../../../src/api/client/client.ts'
import { isFailure } from '../../../src/base/failure.ts'
import { withAccessControl, type Agent } from '../agents.ts'
import { parseCase, type Case } from '../case.ts'
import { accessSubjects } from './access.ts'
import { clusterSubjects, gossipKey } from './cluster.ts'
import { entrySubjects } from './entries.ts'
import { meshSubjects } from './mesh.ts'
import { registrationSubjects } from './registrations.ts'
import { fixedIdStart, line, omissionsOf, type Omission, type Subject } from './subject.ts'

export const subjects: readonly Subject[] = [
  ...registrationSubjects,
  ...clusterSubjects,
  ...accessSubjects,
  ...entrySubjects,
  ...meshSubjects,
]

export const omissionSettings = [...withAccessControl, `-encrypt=${gossipKey(0)}`, '-log-level=error']

/** The values in the answers of a case, as JSON, by their paths. */
export type Outcome = Readonly<Record<string, string>>

export const absent = 'absent'

export const completePlace = (name: string): string => `${name} / complete`

/** By place. The outcome of an omission only has what differs from that of the complete request. */
export async function askOmissions(agent: Agent): Promise<ReadonlyMap<string, Outcome>> {
  await agent.ask(caseOf('until "RootCert" GET /v1/connect/ca/roots'))
  const outcomes = new Map<string, Outcome>()
  for (const subject of subjects) {
    await prepare(agent, subject.given)
    const nothing = { field: 'nothing', body: subject.body }
    const complete = await outcomeOf(agent, subject, nothing, 'new')
    outcomes.set(completePlace(subject.name), complete)
    const record = async (omission: Omission, age: Age): Promise<void> => {
      const outcome = await outcomeOf(agent, subject, omission, age)
      outcomes.set(`${subject.name} / ${age} without ${omission.field}`, changes(complete, outcome))
    }
    for (const omission of omissionsOf(subject)) await record(omission, 'new')
    if (subject.update === false || complete['write status'] !== '200') continue
    const body = subject.identity ? { ...subject.identity, ...(subject.body as object) } : subject.body
    for (const omission of [{ ...nothing, body }, ...omissionsOf({ ...subject, body })])
      await record(omission, 'existing')
  }
  return outcomes
}

type Age = 'new' | 'existing'

const caseOf = (text: string): Case => parseCase(text, { area: 'omissions', heading: '' })

async function prepare(agent: Agent, lines: readonly string[] = []): Promise<void> {
  for (const text of lines) {
    const { status, body } = await agent.send(caseOf(text))
    if (status !== 200) throw new Error(`${text} gets status ${status}: ${body.toString()}`)
  }
}

async function outcomeOf(agent: Agent, subject: Subject, omission: Omission, age: Age): Promise<Outcome> {
  const { write, update, body, before, read = [], clear = [], unstable } = subject
  await prepare(agent, before)
  if (age === 'existing') await prepare(agent, [line(`made = ${write}`, body)])
  const request = age === 'new' ? `made = ${write}` : update || write
  const asked = caseOf(line(withoutParameter(request, omission.parameter), omission.body))
  const answer = await agent.send(asked).catch(unanswered)
  const values = valuesOf('write', answer, agent.host)
  const isStored = age === 'existing' || answer.status === 200
  for (const [at, reading] of (isStored ? read : []).map(caseOf).entries())
    values.push(...valuesOf(`read${at}`, await agent.send(reading), agent.host))
  for (const text of isStored || before ? clear : []) await agent.send(caseOf(text))
  return Object.fromEntries(values.filter(([path]) => !unstable?.test(path)))
}

/** Consul closes the connection when its handler panics. */
function unanswered(error: unknown): ApiResponse {
  if (!isFailure(error, 'client.unreachable')) throw error
  return { status: 0, headers: {}, body: Buffer.alloc(0) }
}

function withoutParameter(request: string, name: string | undefined): string {
  const [start, query] = request.split('?')
  const kept = query?.split('&').filter((pair) => pair.split('=')[0] !== name) ?? []
  return kept.length > 0 ? `${start}?${kept.join('&')}` : (start ?? '')
}

type Value = readonly [path: string, json: string]

/** Without headers and the words of refusals, which the other comparisons cover. */
function valuesOf(name: string, { status, body }: ApiResponse, host: string): Value[] {
  const first: Value = [`${name} status`, String(status)]
  if (status !== 200) return [first]
  const text = body
    .toString()
    .replaceAll(host, 'HOST')
    .replaceAll(fixedIdStart, 'FIXED-')
    .replace(/-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g, '$1')
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UUID')
    .replace(/"(?!0001)\d{4}-\d\d-\d\dT[^"]+"/g, '"TIME"')
  return [first, ...flattened(name, text === '' ? '' : JSON.parse(text))]
}

/** They depend on the log or on timing. */
const bookkeeping = new Set([
  'CreateIndex',
  'ModifyIndex',
  'Hash',
  'ContentHash',
  'Index',
  'LTime',
  'consul-virtual',
])

function flattened(path: string, value: unknown): Value[] {
  const members = typeof value === 'object' && value !== null ? Object.entries(value) : []
  if (members.length === 0) return [[path, JSON.stringify(value)]]
  return members.flatMap(([name, each]) => (bookkeeping.has(name) ? [] : flattened(`${path}.${name}`, each)))
}

/** After a refused write of a new object there is nothing else to see. */
const isRefusal = (outcome: Outcome): boolean =>
  Object.keys(outcome).join() === 'write status' && outcome['write status'] !== '200'

function changes(complete: Outcome, outcome: Outcome): Outcome {
  if (isRefusal(outcome)) return outcome
  const paths = Object.keys({ ...complete, ...outcome }).filter((path) => complete[path] !== outcome[path])
  return Object.fromEntries(paths.map((path) => [path, outcome[path] ?? absent]))
}

/** Undoes `changes`. */
export function wholeOutcome(outcomes: ReadonlyMap<string, Outcome>, place: string): Outcome | undefined {
  const outcome = outcomes.get(place)
  if (!outcome || (place.includes(' / new ') && isRefusal(outcome))) return outcome
  return { ...outcomes.get(completePlace(place.split(' / ')[0] ?? '')), ...outcome }
}
