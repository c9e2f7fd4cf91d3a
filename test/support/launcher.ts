import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { proconsul } from './agent-process.ts'

/** Writes a program for `AgentProcess` into `folder`, which runs the shell command `setup` and then becomes the agent. */
export function launcherWith(folder: string, setup: string): string {
  const file = join(folder, 'launcher')
  writeFileSync(file, `#!/bin/sh\n${setup}\nexec '${proconsul}' "$@"\n`, { mode: 0o755 })
  return file
}
