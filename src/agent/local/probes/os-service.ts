import type { CheckStatus } from '../../../state/records.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { failedWith, type Probe } from './probe.ts'
import { runProgram } from '../../programs/program.ts'

const outputBytesMax = 4096

/** States between healthy and unhealthy are a warning. */
const statuses: Readonly<Record<string, CheckStatus>> = {
  active: 'passing',
  activating: 'warning',
  deactivating: 'warning',
  reloading: 'warning',
  refreshing: 'warning',
  maintenance: 'warning',
}

/** Reports the state of a systemd unit. */
export function osServiceProbe({ name }: Extract<CheckAction, { kind: 'os_service' }>): Probe {
  return (done) => {
    let late = false
    const program = runProgram(
      { args: ['systemctl', 'is-active', '--', name] },
      outputBytesMax,
      ({ problem, error }) => {
        const said = late ? 'systemctl did not respond in time' : (problem ?? program.output().trim())
        const output = `OS service ${JSON.stringify(name)}: ${said}`
        done(error ? failedWith(error, output) : { status: statuses[said] ?? 'critical', output })
      },
    )
    return () => {
      late = true
      program.kill()
    }
  }
}
