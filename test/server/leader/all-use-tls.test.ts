import { expect, test } from 'vitest'
import { noteAllUseTls } from '../../../src/server/leader/all-use-tls.ts'
import type { ServerRegistry } from '../../../src/server/registry.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Command } from '../../../src/state/index.ts'
import { credentialsOf, TestRing } from '../../rpc/secured.ts'
import { Registry } from '../../state/builders.ts'

test.each([
  { noted: 'yes', when: 'the configuration requires TLS, whoever the members are' },
  { incoming: false, noted: undefined, when: 'the configuration keeps the port open' },
  { level: 1, noted: undefined, when: 'the format level is 1' },
])(
  'older servers must refuse plain text: $noted, when $when',
  async ({ incoming = true, level = 2, noted }) => {
    const log = new Registry()
    if (level > 1) log.write({ type: 'raise-format-level', level })
    const registry: Partial<ServerRegistry> = {
      state: log.store,
      write: async (command: Command) => ({ result: log.write(command), index: log.index }),
    }
    const credentials = credentialsOf({ lan: new TestRing(1), encrypts: { incoming, outgoing: true } })
    const parts = { registry: registry as ServerRegistry, credentials }
    await noteAllUseTls({ ...parts, log: silentLogger }).run({
      isFull: true,
      isStarting: () => false,
      isStopped: () => false,
    })
    expect(log.store.metadata('all-use-tls')).toBe(noted)
  },
)
