import type { CheckAction } from '../../../ports/local-services.ts'
import { failedWith, type Probe } from './probe.ts'
import { runProgram } from '../../programs/program.ts'
import { system } from '../../../system/system.ts'

const outputBytesMax = 4096

/** Reports the state of a systemd unit or a Windows service. */
export function osServiceProbe({ name }: Extract<CheckAction, { kind: 'os_service' }>): Probe {
  const { services } = system
  return (done) => {
    let late = false
    const program = runProgram({ args: services.query(name) }, outputBytesMax, ({ code, problem, error }) => {
      const reason = late ? `${services.name} did not respond in time` : problem
      const { status, text } =
        reason === undefined
          ? services.stateIn(program.output().trim(), code)
          : { status: 'critical' as const, text: reason }
      const output = `OS service ${JSON.stringify(name)}: ${text}`
      done(error ? failedWith(error, output) : { status, output })
    })
    return () => {
      late = true
      program.kill()
    }
  }
}
