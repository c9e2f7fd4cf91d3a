/** The process that simulates all client agents. */
import { consulClients } from './consul-clients.ts'
import { report, type ClientSetup } from './orders.ts'
import { ourClients } from './our-client.ts'

const setup = JSON.parse(process.argv[2] as string) as ClientSetup

process.on('disconnect', () => process.exit())
process.on('message', setup.isConsul ? consulClients(setup) : ourClients(setup))
report({ kind: 'ready' })
