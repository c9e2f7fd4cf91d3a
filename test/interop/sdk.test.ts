/** The SDK with an agent of Consul. */
import { testTasks } from '../sdk/tasks.ts'
import { ConsulProcess } from './consul-process.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

testTasks(new ConsulProcess(`${net}.2`, 'sdk', ['-dev']))
