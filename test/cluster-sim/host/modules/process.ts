/** The `process` of agents: the global one and `node:process`. */
import { monotonicMs } from '../kernel/clock.ts'
import { current } from '../kernel/kernel.ts'
import { restrict } from './restrict.ts'

export const processWith = (require: (name: string) => object): object =>
  restrict('process', process, ['version', 'versions'], {
    arch: 'x64',
    platform: 'linux',
    env: Object.freeze({}),
    execArgv: [],
    get pid() {
      return 1_000 + current().id
    },
    constrainedMemory: () => 0,
    getBuiltinModule: require,
    geteuid: () => 1_000,
    getuid: () => 1_000,
    hrtime: { bigint: () => BigInt(Math.round(monotonicMs() * 1e6)) },
    nextTick: (run: () => void, ...given: unknown[]) => process.nextTick(run, ...given),
    uptime: () => monotonicMs() / 1_000,
  })
