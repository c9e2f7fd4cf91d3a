/** Runs programs that print credentials as JSON. AWS profiles and kubeconfig files can name such a program. */
import { forPrograms } from '../system/application-variables.ts'
import { childProcess } from '../system/child-process.ts'
import type { CloudContext } from './ask.ts'

interface CredentialProgram {
  /** The name to use in error messages, since arguments and output may contain secrets. */
  readonly name: string
  readonly command: string
  readonly args: readonly string[]
  readonly environment: CloudContext['environment']
}

const timeoutMs = 60_000

export function jsonFromProgram<T>({ name, command, args, environment }: CredentialProgram): Promise<T> {
  const options = { env: forPrograms(environment), timeout: timeoutMs, killSignal: 'SIGKILL' } as const
  return new Promise((resolve, reject) => {
    const child = childProcess().execFile(command, args, options, (error, stdout, stderr) => {
      if (error) {
        const reason = error.killed ? `no result after ${timeoutMs / 1_000}s` : (error.code ?? error.signal)
        reject(new Error(`${name} failed (${reason}) ${stderr.trim().slice(-500)}`.trim()))
        return
      }
      try {
        resolve((JSON.parse(stdout) ?? {}) as T)
      } catch {
        reject(new Error(`${name} did not print JSON`))
      }
    })
    // Nobody is there to answer a prompt.
    child.stdin?.end()
  })
}
