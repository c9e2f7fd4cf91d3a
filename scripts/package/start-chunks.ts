/** The modules of `dist/` that determine how soon a command starts. Each contains all that its sources import. */
export const startChunks = {
  /** Loaded by every command. */
  main: 'command-line',
  /** Loaded by commands that ask an agent. */
  api: 'api-command',
} as const
