// npm runs this before it links the command. A package has one command for all systems, and npm starts it with the
// program in its first line. That is /bin/sh, so Windows needs another file in its place.
import { rmSync, writeFileSync } from 'node:fs'

if (process.platform === 'win32') {
  const command = new URL('proconsul', import.meta.url)
  // Some package managers share the file with their store.
  rmSync(command)
  writeFileSync(command, "#!/usr/bin/env node\nimport './windows.mjs'\n")
}
