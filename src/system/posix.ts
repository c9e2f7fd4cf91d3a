/** Linux and macOS. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { forPrograms } from './application-variables.ts'
import { childProcess } from './child-process.ts'
import { idleAddresses } from './idle-addresses.ts'
import type { ServiceState, System } from './system.ts'

/** Flag values on Linux. Other systems do not provide them, but Node.js only lists interfaces that are up. */
const flagBits = { up: 0x1, broadcast: 0x2, loopback: 0x8, 'point-to-point': 0x10, multicast: 0x1000 }

/** The states of a systemd unit. All others are critical, also `activating`, which a crashing unit is between its restarts. */
const statuses: Readonly<Record<string, ServiceState['status']>> = {
  active: 'passing',
  reloading: 'warning',
  refreshing: 'warning',
}

export const posix: System = {
  programs: {
    shell: (line, environment) => [environment['SHELL'] || '/bin/sh', '-c', line],
    scriptName: 'script',
    browser(url, { DISPLAY, WAYLAND_DISPLAY, SSH_CONNECTION }) {
      if (process.platform === 'darwin') return SSH_CONNECTION ? undefined : ['open', url]
      return DISPLAY || WAYLAND_DISPLAY ? ['xdg-open', url] : undefined
    },
    spawn: ([command, ...args], options) =>
      childProcess().spawn(command, args, { ...options, env: forPrograms(options.env ?? process.env) }),
    signal({ pid }, name, target) {
      if (pid !== undefined) process.kill(target === 'group' ? -pid : pid, name)
    },
  },
  files: {
    syncsFolders: true,
    retryWhileOpen: (rename) => rename(),
    retryWhileOpenSync: (rename) => rename(),
    restrictFolder: () => {},
    preparePrivateFile: () => {},
    configFolder: (_, home) => join(home, '.config'),
  },
  network: {
    // On Linux, only programs of the same user can share a port with `reusePort`. Other systems may not support it.
    udpSharing: process.platform === 'linux' ? { reusePort: true } : { reuseAddr: true },
    defaultRoute: () => defaultRoute(readSystem('/proc/net/route')),
    mtuOf: (name) => Number(readSystem(`/sys/class/net/${name.replace(/:.*/, '')}/mtu`)) || undefined,
    flagsOf,
    idleAddresses: () =>
      idleAddresses(readSystem('/proc/net/if_inet6')).map((each) => ({ ...each, flags: flagsOf(each.on) })),
  },
  services: {
    name: 'systemctl',
    query: (service) => ['systemctl', 'is-active', '--', service],
    stateIn: (output) => ({ status: statuses[output] ?? 'critical', text: output }),
  },
  stopSignals: { SIGINT: 'SIGINT', SIGTERM: 'SIGTERM' },
  unsupported: {},
}

/**
 * Finds the default route among lines of the form `INTERFACE DESTINATION GATEWAY FLAGS REFCNT USE METRIC MASK …`. VPN
 * clients add a route for each half of the internet, and the first half has the same destination.
 */
export function defaultRoute(table: string): string | undefined {
  return /^(\S+)\s+00000000(?:\s+\S+){5}\s+00000000\s/m.exec(table)?.[1]
}

/** A label such as `lo:1` has the flags of its interface. Only Linux has the file. */
function flagsOf(label: string, address?: { readonly internal: boolean }): string[] {
  const assumed = flagBits.up | (address?.internal ? flagBits.loopback : 0)
  const bits = Number(readSystem(`/sys/class/net/${label.split(':')[0]}/flags`) || assumed)
  return Object.entries(flagBits).flatMap(([flag, bit]) => ((bits & bit) === 0 ? [] : [flag]))
}

/** Empty if the file does not exist on this system. */
function readSystem(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return '' // The caller has a default.
  }
}
