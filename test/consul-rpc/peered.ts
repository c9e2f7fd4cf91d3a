/** What an agent of Consul 1.21.4 sent in a cluster with a peer. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

interface Recording {
  readonly calls: readonly { readonly bytes: string }[]
  readonly subscriptions: { readonly peer: string; readonly local: string }
}

const file = join(import.meta.dirname, '../releases/consul/1.21.4-peered-rpc.json')
export const peered = JSON.parse(readFileSync(file, 'utf8')) as Recording
