/** A Debian that boots a real systemd in `systemd-nspawn`, with a cable to one other host. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { IsolatedHost } from '../interop/isolated-host.ts'
import { endOf, need, Program } from '../interop/program.ts'
import { CleanRoot } from './clean-root.ts'

/** The cgroup of this process in the unified hierarchy, which is also mounted beside those of version 1. */
function ownCgroup(): string {
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1]
  const path = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1]
  if (mount === undefined || path === undefined) throw new Error('the machine needs a mounted cgroup2')
  return join(mount, path)
}

/**
 * Holds the network namespace and the cgroup `$1` of one boot. When its input ends, it kills every process of
 * the machine. So the machine ends even if the test is killed.
 */
const powerSupply = `
  set -e
  mkdir "$1"
  echo on
  cat
  echo 1 >"$1/cgroup.kill"
  while grep -q 'populated 1' "$1/cgroup.events"; do sleep 0.05; done
  find "$1" -depth -type d -delete`

/**
 * `systemd-nspawn` itself sees only the cgroup `$1`, and keeps its locks in a /run of its own. It takes the
 * cgroup of process 1 for the root, so it needs a process namespace too.
 */
const launcher = `
  set -e
  echo $$ >"$1/cgroup.procs"
  shift
  exec unshare --cgroup --mount --pid --fork --mount-proc sh -ec '
    umount --recursive /sys/fs/cgroup
    mount -t cgroup2 none /sys/fs/cgroup
    mount -t tmpfs none /run
    exec "$@"' sh "$@"`

const nspawnFlags = [
  '--boot',
  '--keep-unit',
  '--register=no',
  '--link-journal=no',
  '--resolv-conf=off',
  '--timezone=off',
  '--console=read-only',
  '--network-namespace-path=/proc/self/ns/net',
]

async function enter(flags: readonly string[], script: string): Promise<string> {
  const path = 'PATH=/usr/sbin:/usr/bin'
  const { code, output } = await endOf('nsenter', [...flags, 'env', '-i', path, 'sh', '-ec', script])
  if (code !== 0) throw new Error(`${script}: exit code ${code}\n${output}`)
  return output
}

interface Power {
  readonly pid: number | undefined
  cut(): Promise<unknown>
}

async function switchOn(cgroup: string): Promise<Power> {
  // Detached, so that it outlives a Ctrl-C.
  const child = spawn('unshare', ['--net', 'sh', '-c', powerSupply, 'sh', cgroup], {
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true,
  })
  const ended = once(child, 'close')
  await Promise.race([once(child.stdout, 'data'), ended])
  if (child.exitCode !== null) throw new Error(`cannot create a network namespace and ${cgroup}`)
  const cut = (): Promise<unknown> => {
    child.stdin.end()
    return ended
  }
  return { pid: child.pid, cut }
}

export class SystemdMachine {
  readonly name = 'machine'
  readonly address = '10.78.0.2'
  readonly root = new CleanRoot(['systemd', 'passwd', 'curl', 'iproute2', 'libatomic1', 'libstdc++6'])
  readonly #cgroup = join(ownCgroup(), basename(dirname(this.root.folder)))
  readonly #neighbour: IsolatedHost
  #power: Power | undefined
  #nspawn: Program | undefined

  constructor(neighbour: IsolatedHost) {
    this.#neighbour = neighbour
    this.root.run('systemd-machine-id-setup; systemd-sysusers')
    this.write('/etc/hostname', `${this.name}\n`)
    this.write('/etc/hosts', `127.0.0.1 localhost\n127.0.1.1 ${this.name}\n`)
    this.write('/etc/resolv.conf', '')
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.root.folder, file), text)
  }

  /**
   * Each boot has a new network, whose `eth0` has neither an address nor a carrier. `beforeSystemd` may change
   * that. Resolves when systemd answers, which is before its units have started.
   */
  async boot(beforeSystemd: () => Promise<unknown> = async () => {}): Promise<void> {
    await this.cutOff()
    this.#power = await switchOn(this.#cgroup)
    await this.#layCable()
    await beforeSystemd()
    const nspawn = [need('systemd-nspawn'), `--directory=${this.root.folder}`, `--machine=${this.name}`]
    const launch = ['sh', '-c', launcher, 'sh', this.#cgroup, ...nspawn, ...nspawnFlags]
    this.#nspawn = new Program('nsenter', [...this.#network, ...launch], { SYSTEMD_COLORS: '0' })
    await this.#nspawn.ready(() => this.run('test -S /run/systemd/private; systemctl show -p Version'))
  }

  /** The same, after an orderly shutdown. */
  async reboot(beforeSystemd?: () => Promise<unknown>): Promise<void> {
    // SIGRTMIN+5 is what `systemctl reboot` asks for, without a command that the shutdown could kill.
    await endOf('kill', ['-s', 'RTMIN+5', this.#systemdPid])
    await this.#nspawn?.ended
    if (!this.console.includes('is being rebooted')) throw new Error(`no orderly shutdown:\n${this.console}`)
    await this.boot(beforeSystemd)
  }

  /** Kills all its processes at once. Unlike a real power cut, this keeps what they wrote to the page cache. */
  async cutOff(): Promise<void> {
    const power = this.#power
    if (power === undefined) return
    this.#power = undefined
    // Without the cable first, the kernel would tell the neighbour that the connections are closed.
    await this.#onNeighbour('ip link delete port 2>/dev/null || true').finally(() => power.cut())
    await this.#nspawn?.ended
  }

  get #network(): string[] {
    return [`--target=${this.#power?.pid}`, '--net']
  }

  get #systemdPid(): string {
    const pids = readFileSync(join(this.#cgroup, 'payload/init.scope/cgroup.procs'), 'utf8')
      .trim()
      .split('\n')
    // Its children begin in the same cgroup.
    const isFirst = (pid: string): boolean =>
      /^NSpid:.*\t1$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
    const found = pids.find(isFirst)
    if (found === undefined) throw new Error(`systemd does not run:\n${this.console}`)
    return found
  }

  #onNeighbour(script: string): Promise<string> {
    return this.#neighbour.run('sh', '-ec', script)
  }

  async #layCable(): Promise<void> {
    await this.configureNetwork(`
      ip link set lo up
      ip link add eth0 address 02:00:00:00:00:02 type veth peer name port netns ${this.#neighbour.firstPid}
      ip link set eth0 up`)
    await this.#onNeighbour(`
      ip link show switch || ip link add switch up type bridge
      ip link set cable master switch
      ip link set port master switch`)
  }

  /** The switch port comes up, and DHCP answers. */
  async connect(): Promise<void> {
    await this.#onNeighbour('ip link set port up')
    await this.configureNetwork(`
      ip address add ${this.address}/24 dev eth0
      ip route add default via ${this.#neighbour.address}`)
  }

  /** Runs a script in its network alone, which also works before systemd has started. */
  configureNetwork(script: string): Promise<string> {
    return enter(this.#network, script)
  }

  /** Runs a script there as root. Resolves with the output, and rejects with it if the script fails. */
  async run(script: string): Promise<string> {
    return enter([`--target=${this.#systemdPid}`, '--all', '--root', '--wd'], script)
  }

  /** What the current boot has printed. */
  get console(): string {
    return this.#nspawn?.output ?? ''
  }

  async remove(): Promise<void> {
    await this.cutOff().finally(() => this.root.remove())
    if (existsSync(this.#cgroup)) throw new Error(`${this.#cgroup} is left behind`)
  }
}
