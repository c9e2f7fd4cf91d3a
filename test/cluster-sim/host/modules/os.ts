/** `node:os` on the machine of the running process. */
import { current, kernel } from '../kernel/kernel.ts'
import { loopback } from '../network/address.ts'

const interfaceWith = (address: string, bits: 8 | 24, internal: boolean): object[] => [
  {
    address,
    netmask: bits === 8 ? '255.0.0.0' : '255.255.255.0',
    cidr: `${address}/${bits}`,
    family: 'IPv4',
    mac: '00:00:00:00:00:00',
    internal,
  },
]

export const simulatedOs = {
  availableParallelism: () => 2,
  cpus: () => Array.from({ length: 2 }, () => ({ model: 'simulated', speed: 2_000 })),
  freemem: () => 2 ** 32,
  homedir: () => '/root',
  hostname: () => current().machine.hostName,
  loadavg: () => [0, 0, 0],
  machine: () => 'x86_64',
  networkInterfaces: () => ({
    lo: interfaceWith(loopback, 8, true),
    eth0: interfaceWith(current().machine.address, 24, false),
  }),
  platform: () => 'linux',
  release: () => '6.1.0',
  tmpdir: () => '/tmp',
  totalmem: () => 2 ** 33,
  uptime: () => (kernel().nowMs - current().machine.bootedMs) / 1_000,
}
