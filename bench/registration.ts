/**
 * Measures what a server does with a registration besides HTTP and Raft: processor time of each step, for small and large
 * catalogs. The leader takes all steps, its followers the last two.
 *
 *     node bench/registration.ts
 */
import { elsewhere } from '../src/api/remote-datacenter.ts'
import type { RegistryContext } from '../src/api/reading/registry-context.ts'
import { allRights } from '../src/api/rights.ts'
import { register } from '../src/api/v1/registration.ts'
import { apiRequest } from '../src/ports/request.ts'
import { decodeCommand, encodeCommand, type Command } from '../src/state/index.ts'
import { newStore } from '../test/support/new-store.ts'
import { classify } from '../test/support/routes.ts'

const atOnce = 1_000
const rounds = 40

function cpuUs(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}

function bodyOf(node: number, count: number, hasCheck: boolean): object {
  const Service = { ID: `s-${node}`, Service: 'web', Port: 1 + (count % 60_000), Tags: ['v1'] }
  const about = { Node: `node-${node}`, Address: '10.0.0.1', Service }
  if (!hasCheck) return about
  const Output = `HTTP GET http://10.0.0.1/: 200 OK, ${count}`
  const check = { CheckID: `c-${node}`, Name: 'alive', Status: 'passing', ServiceID: Service.ID, Output }
  return { ...about, SkipNodeUpdate: true, Checks: [check] }
}

/** Every registration changes one of `instances` instances of a service. Returns a row of the table. */
function measure(instances: number, hasCheck: boolean): string {
  const state = newStore()
  let commands: Command[] = []
  const write = async (command: Command): Promise<unknown> => {
    commands.push(command)
    return { index: 1, result: { done: true } }
  }
  const context = { registry: { state, datacenter: 'dc1', write } } as unknown as RegistryContext
  const warmUp = Math.ceil(instances / atOnce) + rounds
  const spent = [0, 0, 0, 0]
  let [index, count, bytes] = [1, 0, 0]
  for (let round = 0; round < warmUp + rounds; round++) {
    const requests = Array.from({ length: atOnce }, () => {
      const body = bodyOf((count * 7_919) % instances, count++, hasCheck)
      return classify(apiRequest('PUT', '/v1/catalog/register', body))
    })
    commands = []
    const times = [cpuUs()]
    for (const request of requests) {
      elsewhere(request, 'dc1')
      void register(context, { request, rights: allRights } as Parameters<typeof register>[1])
    }
    times.push(cpuUs())
    const entries = commands.map((command) => encodeCommand(command))
    times.push(cpuUs())
    const decoded = entries.map((entry) => decodeCommand(entry))
    times.push(cpuUs())
    for (const command of decoded) state.apply(++index, command)
    state.flush()
    times.push(cpuUs())
    bytes = entries[0]?.length ?? 0
    if (round < warmUp) continue
    for (const step of spent.keys()) spent[step]! += (times[step + 1] ?? 0) - (times[step] ?? 0)
  }
  const cells = spent.map((us) => (us / rounds / atOnce).toFixed(1))
  return `| ${[instances.toLocaleString('en'), hasCheck ? 'yes' : 'no', bytes, ...cells].join(' | ')} |`
}

console.log('| Instances | Check | Bytes in the log | Read, validate | Encode | Decode | Apply |')
console.log(`|${' --- |'.repeat(7)}`)
for (const instances of [100, 100_000]) {
  for (const hasCheck of [false, true]) console.log(measure(instances, hasCheck))
}
