/**
 * Sends the entries in `testdata/` to Consul again, and replaces its answers there:
 * `CONSUL=FILE node test/features/mesh/entries/record-consul.ts`.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ApiClient } from '../../../../src/api/client/client.ts'
import { Agent } from '../../../compat/agents.ts'
import { accepted, refused } from './recorded.ts'

const consul = new Agent('consul')
const api = new ApiClient({ address: `http://${consul.host}:8500` })

async function write(given: object): Promise<number> {
  return (await api.request('PUT', '/v1/config', { body: JSON.stringify(given) })).status
}

async function read(kind: string, name = 'mesh'): Promise<object> {
  const { body } = await api.request('GET', `/v1/config/${kind}/${name}`)
  const members = Object.entries(JSON.parse(body.toString()) as object)
  return Object.fromEntries(members.filter(([each]) => !/^(Hash|CreateIndex|ModifyIndex)$/.test(each)))
}

function save(name: string, lines: readonly object[]): void {
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(import.meta.dirname, 'testdata', name), text)
}

try {
  await consul.ready()
  // These go first, because the test sends each of them to an empty cluster.
  const refusals: object[] = []
  for (const line of refused) refusals.push({ ...line, status: await write(line.given) })
  const answers: object[] = []
  for (const { given, answer } of accepted) {
    if ((await write(given)) !== 200) throw new Error(`Consul refuses ${JSON.stringify(given)}`)
    answers.push({ given, answer: await read(answer.Kind, answer.Name) })
  }
  save('refused.jsonl', refusals)
  save('accepted.jsonl', answers)
} finally {
  await consul.stop()
}
