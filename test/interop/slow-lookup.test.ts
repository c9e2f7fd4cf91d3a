/** An agent whose C library waits for a silent name server. It gets its own resolv.conf, which needs root. */
import { spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder } from './program.ts'

const host = `${await claimNet()}.1`

test('an agent exits with its usual code while a lookup is running', async () => {
  const [folder, silent] = [new Folder(), createSocket('udp4').bind(53, host)]
  // The lookup takes 150 s, which is longer than `eventually` waits.
  const files = {
    'resolv.conf': `nameserver ${host}\noptions timeout:30 attempts:5\n`,
    'nsswitch.conf': 'hosts: dns\n',
  }
  const mounts = Object.entries(files).map(
    ([name, text]) => `mount --bind ${folder.write(name, text)} /etc/${name}`,
  )
  const check = 'check { name = "db" tcp = "db.silent.test:1" interval = "1s" }'
  const command = [proconsul, 'agent', '-dev', `-bind=${host}`, `-client=${host}`, `-hcl=${check}`]
  const agent = spawn(
    'unshare',
    ['--mount', 'sh', '-c', `${mounts.join(' && ')} && exec "$@"`, 'sh', ...command],
    { stdio: 'ignore' },
  )
  onTestFinished(() => {
    agent.kill('SIGKILL')
    silent.close()
    folder.remove()
  })
  await once(silent, 'message')
  await eventually('it serves', async () => (await fetch(`http://${host}:8500/v1/catalog/nodes`)).ok)
  agent.kill('SIGUSR2')
  await eventually('it exits', () => (agent.exitCode ?? agent.signalCode) !== null)
  // As after every stop without a leave.
  expect([agent.exitCode, agent.signalCode]).toEqual([1, null])
})
