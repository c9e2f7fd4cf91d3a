/** The commands of the mesh, each product's own against its own server. */
import { endOf } from '../../interop/program.ts'
import { ApiClient } from '../../../src/api/client/client.ts'
import { eventually } from '../../support/eventually.ts'
import { hosts, type Product } from '../agents.ts'

export interface Said {
  readonly code: number
  readonly output: string
}

export const commandLines: readonly string[] = [
  'intention create -deny -meta a=b web db',
  'intention get web db',
  'intention get web api',
  'intention list',
  'intention match -source web',
  'intention check web db',
  'intention check api db',
  'intention delete web db',
  'config list -kind=service-intentions',
  'config delete -kind=service-intentions -name=api',
]

const entries = [
  { Kind: 'service-defaults', Name: 'api', Protocol: 'http' },
  {
    Kind: 'service-intentions',
    Name: 'api',
    Sources: [
      { Name: 'web', Permissions: [{ Action: 'allow', HTTP: { PathPrefix: '/', Methods: ['GET'] } }] },
    ],
  },
]

/** By line, without ids and times. */
export async function askCommands(product: Product): Promise<ReadonlyMap<string, Said>> {
  const address = `http://${hosts[product]}:8500`
  const api = new ApiClient({ address })
  for (const entry of entries) {
    const write = () => api.request('PUT', '/v1/config', { body: JSON.stringify(entry) })
    await eventually(`${product} takes ${entry.Kind}`, async () => (await write()).status === 200)
  }
  const answers = new Map<string, Said>()
  for (const line of commandLines) {
    const words = line.split(' ').toSpliced(2, 0, `-http-addr=${address}`)
    const { code, output } = await endOf(product, words)
    const plain = output
      .replaceAll(/[\da-f]{8}-[\da-f-]{27}/g, 'UUID')
      .replaceAll(/\w+day, (?!01-Jan-01).*/g, 'TIME')
    answers.set(line, { code, output: plain })
  }
  return answers
}
